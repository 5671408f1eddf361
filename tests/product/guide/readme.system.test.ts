/** Runs the examples of README.md and the guides. Each must print its `// →` comments, or pass as a test. */
import { expect, spyOn, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { basename, dirname, join } from "node:path"

/** The blocks of this chapter are the steps of one story, which mistakes/guide.system.test.ts runs. */
const story = /^## Find, reproduce and fix a bug\n.*?(?=^## )/ms

const examplesIn = (path: string) =>
  Array.from(
    readFileSync(join(import.meta.dir, path), "utf8")
      .replace(story, "")
      .matchAll(/^```ts\n(.*?)^```$/gms),
    (match) => match[1] as string
  )
const guide = (name: string) => `../../../docs/guide/${name}.md`
const exampleCounts = {
  "../../../packages/reefkv/README.md": 2,
  "../../../docs/reference/collections.md": 4,
  "../../../docs/reference/jobs.md": 1,
  "../../../docs/internals/find.md": 1,
  [guide("adapters")]: 4,
  [guide("collections")]: 8,
  [guide("deploys")]: 1,
  [guide("effect")]: 4,
  [guide("expiry")]: 2,
  [guide("from-sql")]: 6,
  [guide("jobs")]: 4,
  [guide("live")]: 2,
  [guide("simulate")]: 1,
  [guide("sql")]: 2,
  [guide("tenants")]: 1,
  [guide("transactions")]: 5
}
const examples = Object.keys(exampleCounts).flatMap((path) =>
  examplesIn(path).map(
    (example, i) => [`${basename(dirname(path))}/${basename(path)}, example ${i + 1}`, example] as const
  )
)

test.each(Object.entries(exampleCounts))("the examples of %s are found", (path, count) => {
  expect(examplesIn(path)).toHaveLength(count)
})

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

test.each(examples)(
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
  120_000
)
