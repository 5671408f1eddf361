/** Runs the examples of README.md and of the guides for jobs and deploys. Each must print what its `// →` comments contain, or pass as a test. */
import { expect, spyOn, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

const examplesIn = (path: string) =>
  Array.from(
    readFileSync(join(import.meta.dir, path), "utf8").matchAll(/^```ts\n(.*?)^```$/gms),
    (match) => match[1] as string
  )
const ofReadme = examplesIn("../README.md")
const ofJobs = examplesIn("../../../docs/guide/jobs.md")
const ofDeploys = examplesIn("../../../docs/guide/deploys.md")
const examples = [...ofReadme, ...ofJobs, ...ofDeploys]

test("there are examples", () => expect(ofReadme).toHaveLength(11))
test("the guide for jobs has examples", () => expect(ofJobs).toHaveLength(4))
test("the guide for deploys has examples", () => expect(ofDeploys).toHaveLength(3))

const runAsTest = async (file: string): Promise<void> => {
  const child = Bun.spawn([process.execPath, "test", file], { stdout: "ignore", stderr: "pipe" })
  const report = await new Response(child.stderr).text()
  expect(report).toContain(" 2 pass")
  expect(await child.exited).toBe(0)
}

const runAsProgram = async (file: string, example: string): Promise<void> => {
  const log = spyOn(console, "log").mockImplementation(() => {})
  try {
    await import(file)
    const printed = log.mock.calls.map((line) => line.join(" "))
    const promised = [...example.matchAll(/^\/\/ → (.*)$/gm)].map((match) => match[1] as string)
    expect(promised.length).toBeGreaterThan(0)
    expect(printed.slice(0, promised.length)).toEqual(promised)
  } finally {
    log.mockRestore()
  }
}

test.each(examples.map((example, i) => [`example ${i + 1}`, example] as const))(
  "%s",
  async (_, example) => {
    // In this package, where the examples find `reefkv` and the other libraries.
    const directory = mkdtempSync(join(import.meta.dir, "example-"))
    try {
      const file = join(directory, "example.test.ts")
      writeFileSync(file, example)
      await (example.includes("bun:test") ? runAsTest(file) : runAsProgram(file, example))
    } finally {
      rmSync(directory, { recursive: true })
    }
  },
  60_000
)
