import { expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parseReport, slowestFiles } from "./report.ts"

test("the report of a real run counts its tests and names those that failed", () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-report-"))
  try {
    const tests = `
      import { test } from "bun:test"
      test("passes", () => {})
      test.skipIf(true)("is skipped", () => {})
      test("a < b", () => { throw new Error('found "b"') })`
    writeFileSync(join(folder, "some.test.ts"), tests)
    Bun.spawnSync([process.execPath, "test", "--reporter=junit", "--reporter-outfile=report.xml"], { cwd: folder })
    expect(parseReport(readFileSync(join(folder, "report.xml"), "utf8"))).toEqual({
      passed: 1,
      failed: 1,
      failures: ['some.test.ts: a < b: found "b"']
    })
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test("a missing report is a failure", () => {
  expect(parseReport("")).toMatchObject({ passed: 0, failed: 1 })
})

test("the slowest files come first", () => {
  expect(slowestFiles(JSON.stringify({ version: 1, files: { b: 3_000, c: 100, a: 3_500 } }), 2)).toEqual([
    ["a", 3.5],
    ["b", 3]
  ])
})
