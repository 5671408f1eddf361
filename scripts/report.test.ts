import { expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { hasNoStrayError, parseReport } from "./report.ts"

test("the report of a real run counts its tests and names those that failed", () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-report-"))
  try {
    const tests = `
      import { test } from "bun:test"
      test("passes", () => {})
      test.skipIf(true)("is skipped", () => {})
      test("a < b", () => { throw new Error('found "b"') })`
    writeFileSync(join(folder, "some.test.ts"), tests)
    const { stderr } = Bun.spawnSync([process.execPath, "test", "--reporter=junit", "--reporter-outfile=report.xml"], {
      cwd: folder
    })
    expect(hasNoStrayError(stderr.toString())).toBe(true)
    expect(parseReport(readFileSync(join(folder, "report.xml"), "utf8"))).toEqual({
      passed: 1,
      failed: 1,
      failures: ['some.test.ts: a < b: found "b"']
    })
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test("an error in a describe body is reported beside a failed test", () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-report-"))
  try {
    const file = join(folder, "some.test.ts")
    writeFileSync(file, 'test("fails", () => { throw new Error("a") }); describe("b", () => { throw new Error("b") })')
    const script = `import { finish, runTests } from "./runTests.ts"
      finish([await runTests([${JSON.stringify(file)}], { findsStrayErrors: true })])`
    const { stderr, stdout } = Bun.spawnSync([process.execPath, "-e", script], { cwd: import.meta.dir })
    expect(stdout.toString()).toMatch(
      /\(unhandled error\): b\n.*fails: a\nfailed: .* outside of any test\n.*\n0 passed, 3 failed\n$/
    )
    expect(stderr.toString()).toContain("Unhandled error between tests")
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test("only the last summary can rule out an error outside of a test", () => {
  const outputs = ["", " 1 fail\n 1 fail\n 2 errors\n", " 1 fail\n 1 error\n\x1b[31m 1 fail\x1b[0m\n"]
  expect(outputs.map(hasNoStrayError)).toEqual([false, false, true])
})

test("a long message keeps its start and its end", () => {
  const message = `${"a".repeat(300)}${"b".repeat(1_000)}${"c".repeat(300)}`
  const xml = `<testsuites tests="1" failures="1"><testcase name="n" file="f"><failure message="${message}" />`
  expect(parseReport(xml).failures).toEqual([`f: n: ${"a".repeat(300)} ... ${"c".repeat(300)}`])
})

test("a missing report is a failure", () => {
  expect(parseReport("")).toMatchObject({ passed: 0, failed: 1 })
})
