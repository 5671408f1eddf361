import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { failuresOfOther, problemsOf } from "../src/app/problems.ts"
import { medianRun, type PlanRun, type SystemRun } from "../src/app/runPlan.ts"
import { type Choice, plansOf, suiteNames } from "../src/app/suites.ts"
import type { Result } from "../src/app/Task.ts"
import { tablesOf } from "../src/app/tables.ts"
import { versionIn } from "../src/app/versions.ts"

const all: Choice = { suites: suiteNames, systems: undefined, rows: undefined, sizes: undefined, clearSize: undefined }

const counted = (answer: number, cpuMs = 1): Result => ({
  row: "count",
  kind: "timing",
  wallMs: 1,
  cpuMs,
  writtenBytes: 1000 * cpuMs,
  answer
})
const failed: Result = { row: "count", kind: "failure", message: "conflict" }

const runOf = (own: Result, other: Result): PlanRun => {
  const system = (name: string, result: Result): SystemRun => ({
    system: "reefkv",
    name,
    isOther: name === "old",
    results: [result],
    crashes: []
  })
  const plan = plansOf({ ...all, suites: ["embedded"] })[0]!
  return { plan, systems: [system("new", own), system("old", other)], loadAverageAfter: 0 }
}

test("clear keeps its smaller size in a large run", () => {
  const plans = plansOf({ ...all, suites: ["embedded"], sizes: [2000, 300_000] })
  expect(plans.map(({ clearSize }) => clearSize)).toEqual([2000, 30_000])
})

test("a row or a system that would not be measured is refused", () => {
  expect(() => plansOf({ ...all, suites: ["jobs"], rows: ["send", "count"] })).toThrow("has the row count")
  expect(() => plansOf({ ...all, suites: ["embedded"], systems: ["postgres"] })).toThrow("has the system postgres")
})

test("differing answers fail the run", () => {
  expect(problemsOf(runOf(counted(7), counted(7)))).toEqual([])
  expect(problemsOf(runOf(counted(7), counted(8)))).toEqual(["count: the answers differ: 7 from new, 8 from old"])
})

test("a failed call fails the run, unless it is the other checkout's", () => {
  expect(problemsOf(runOf(failed, counted(7)))).toEqual(["new, count: conflict"])
  expect(problemsOf(runOf(counted(7), failed))).toEqual([])
  expect(failuresOfOther(runOf(counted(7), failed))).toEqual(["old, count: conflict"])
})

test("a quarter of the other checkout's cost is 4 times faster, and 0.25 of its bytes", () => {
  const tables = tablesOf(runOf(counted(7, 2), counted(7, 8)))
  expect(tables).toMatch(/times faster\n.*\ncount .* 4\n/)
  expect(tables).toMatch(/new ÷ the other\n.*\ncount .* 0\.25\n/)
})

test("each of several checkouts gets its own ratio", () => {
  const run = runOf(counted(7, 2), counted(7, 8))
  const [own, other] = run.systems
  const systems = [own, { ...other, label: "a" }, { ...other, label: "b", results: [counted(7, 6)] }]
  expect(tablesOf({ ...run, systems })).toMatch(/times faster than a +times faster than b\n.*\ncount .* 4 +3\n/)
})

test("several rounds report the median CPU time, or a failure in any of them", () => {
  const rounds = (...results: Array<Result>) => results.map((result) => runOf(result, result).systems[0])
  const [subject] = rounds(failed)
  expect(medianRun(subject, rounds(counted(7, 9), counted(7, 1), counted(7, 4))).results).toEqual([counted(7, 4)])
  expect(medianRun(subject, rounds(counted(7, 9), counted(7, 1), failed)).results).toEqual([failed])
})

test("the total CPU time of a phase is the median of the rounds, and is compared with the other checkout's", () => {
  const run = runOf(counted(7), counted(7))
  const [own, other] = run.systems
  const rounds = [9000, 1000, 2000].map((use) => ({ ...own, totalCpuMs: { use } }))
  const systems = [medianRun(own, rounds), { ...other, totalCpuMs: { use: 3000 } }]
  expect(tablesOf({ ...run, systems })).toMatch(/total CPU time.*\n.*times faster\n.*\nuse +2\.00 +3\.00 +1\.5$/)
})

test("a version may be a built package, or a project that has installed one", async () => {
  const project = mkdtempSync(join(tmpdir(), "reefkv-version-"))
  using _ = { [Symbol.dispose]: () => rmSync(project, { recursive: true }) }
  const built = join(project, "node_modules/reefkv")
  await Bun.write(join(project, "index.js"), "")
  expect(() => versionIn("package", project)).toThrow(`--package: ${project} is no checkout`)
  for (const file of ["index.js", "reefkv.js"]) await Bun.write(join(built, file), "")
  for (const folder of [project, built])
    expect(await versionIn("against", folder).build("")).toBe(join(built, "index.js"))
})
