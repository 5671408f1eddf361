import { expect, test } from "bun:test"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, relative } from "node:path"
import { outputOfFailures, progressOf } from "./quietOutput.ts"
import { root } from "./tiers.ts"

/** Returns all that a quiet run prints. Each file logs its number before it runs its code. */
const run = (workers: number, codes: ReadonlyArray<string>, env = {}): string => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-quiet-"))
  using _ = { [Symbol.dispose]: () => rmSync(folder, { recursive: true }) }
  const files = codes.map((code, i) => {
    const file = join(folder, `${i}.test.ts`)
    writeFileSync(file, `console.log("log", "${i}"); console.warn("warning", "${i}"); ${code}`)
    return relative(root, file)
  })
  const script = `import { exactly, finish, runTests } from "./runTests.ts"
    const quietFiles = ${JSON.stringify(files)}
    finish([await runTests(["--parallel=${workers}", "--no-isolate", ...exactly(quietFiles)], { quietFiles })])`
  const options = { cwd: import.meta.dir, env: { ...process.env, ...env } }
  const { stderr, stdout } = Bun.spawnSync([process.execPath, "-e", script], options)
  return Bun.stripANSI(`${stderr}${stdout}`)
}
const logsIn = (output: string) => (output.match(/^(log|warning) \d$/gm) ?? []).sort()
const passes = 'test("passes", () => {})'

test("a passing run prints no logs", () => {
  const output = run(2, [passes, passes])
  expect(logsIn(output)).toEqual([])
  expect(output).toEndWith("\n2 passed, 0 failed\n")
})

test.each([{}, { FORCE_COLOR: "1", GITHUB_ACTIONS: "true" }])(
  "with %j, only the files that fail show their logs",
  (env) => {
    const fails = 'test("fails", () => { throw new Error("in a test") })'
    const output = run(1, [passes, fails, 'throw new Error("at the top")', passes], env)
    expect(logsIn(output)).toEqual(["log 1", "log 2", "warning 1", "warning 2"])
    expect(output).toContain("error: in a test")
    expect(output).toContain("error: at the top")
  }
)

test("an error that Bun prints under the next file of its worker is shown", () => {
  const output = "a:\n(fail) one\nb:\nlog 1\nerror: of a\n(pass) two\nc:\nlog 2\nRan 3 tests across 3 files.\n"
  expect(outputOfFailures(output, new Set(["a", "b", "c"]))).toBe("a:\n(fail) one\n\nb:\nlog 1\nerror: of a\n")
})

test("a file that ends its process fails the run and shows its logs", () => {
  const output = run(1, [passes, 'test("exits", () => process.exit(3))'])
  expect(logsIn(output)).toContain("log 1")
  expect(output).toMatch(/ passed, [1-9] failed\n$/)
})

test.each(['test("exits", () => process.exit(0))', "process.exit(0)"])("with one worker, %s names its file", (code) => {
  const output = run(1, [passes, code, passes])
  expect(logsIn(output)).toContain("log 1")
  expect(output).toMatch(/^failed: .* exit code 0; .*1\.test\.ts$/m)
  expect(output).toEndWith("\n0 passed, 1 failed\n")
})

test("a run that broke off, or has no failed test, shows all files", () => {
  const files = new Set(["a", "b"])
  expect(outputOfFailures("a:\n(fail) one\nb:\nlog 1", files)).toContain("log 1")
  expect(outputOfFailures("a:\nlog 1\nb:\nRan 2 tests across 2 files.\n", files)).toContain("log 1")
})

test("an error between tests counts as a failure of its file", () => {
  const output = "a:\n# Unhandled error between tests\nb:\nlog 1\nRan 2 tests across 2 files.\n"
  expect(outputOfFailures(output, new Set(["a", "b"]))).toBe("a:\n# Unhandled error between tests\n")
})

test("Bun's short output for coding agents is turned off, because it does not name the files that pass", () => {
  const output = run(1, ['test("variable", () => expect(process.env.AGENT).toBe("0"))'], { AGENT: "1" })
  expect(output).toEndWith("\n1 passed, 0 failed\n")
})

test("the progress names the newest file, and those that have failed", () => {
  const files = new Set(["a", "b", "c"])
  expect(progressOf("bun test\na:\n(pass) one\n", files)).toBe("1 of 3 files  a")
  expect(progressOf("a:\n(fail) one\nb:\n(pass) two\n", files)).toBe("2 of 3 files  b\n  1 with failures: a")
})
