/** The checks beside the tests: each one command that exits with 0 when the tree is as it should be. */
import type { Report } from "./report.ts"
import { fewerGoCollections, quickRuntime } from "./runTests.ts"

export interface Check {
  readonly name: string
  readonly command: ReadonlyArray<string>
}

export const checks: ReadonlyArray<Check> = [
  { name: "types", command: ["bun", "run", "--silent", "types"] },
  { name: "format and lint", command: ["bun", "run", "--silent", "lint"] },
  { name: "import rules", command: ["bun", "run", "--silent", "arrows"] },
  { name: "generated code is current", command: ["bun", "packages/wire/scripts/generate.ts", "--check"] },
  { name: "generated SQL is current", command: ["bun", "packages/engine-sqlite/scripts/generate.ts", "--check"] },
  { name: "example configuration is current", command: ["bun", "scripts/exampleConfig.ts", "--check"] },
  { name: "entries for git are current", command: ["bun", "packages/reefkv/scripts/gitEntries.ts", "--check"] },
  {
    name: "reference is current, no public name is gone",
    command: ["bun", "scripts/reference/generate.ts", "--check"]
  },
  { name: "words that have no referent in code", command: ["bun", "scripts/words.ts"] }
]

/** Runs all checks at once, printing a line for each and the output of those that fail. */
export const runChecks = async (): Promise<Report> => {
  const failures: Array<string> = []
  const run = async ({ command, name }: Check): Promise<void> => {
    const child = Bun.spawn([...command], {
      env: { ...fewerGoCollections, ...quickRuntime, ...process.env },
      stdout: "pipe",
      stderr: "pipe"
    })
    const [out, err, code] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited])
    console.log(code === 0 ? `ok   ${name}` : `FAIL ${name}\n${out}${err}`)
    if (code !== 0) failures.push(`the check "${name}"; \`bun run check\` shows why`)
  }
  await Promise.all(checks.map(run))
  return { passed: checks.length - failures.length, failed: failures.length, failures }
}
