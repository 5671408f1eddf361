/** `bun run test --changed`: runs the test files whose recorded result may be out of date, and records them again. */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { Report, TestCase } from "../report.ts"
import type { RunOptions } from "../runTests.ts"
import { Checkout } from "./Checkout.ts"
import { type Fact, holds, subjectOf } from "./facts.ts"
import { readRecord, type TestRecord, writeRecord } from "./record.ts"
import { factsFrom, readTraces, writePlan } from "./traces.ts"

export type RunFiles = (
  files: ReadonlyArray<string>,
  flags: ReadonlyArray<string>,
  options: RunOptions
) => Promise<ReadonlyArray<Report>>

const reasonsShown = 10

/** The test files that must run, each with one reason. */
export const select = (
  checkout: Checkout,
  record: TestRecord,
  tests: ReadonlyArray<string>
): ReadonlyMap<string, string> => {
  const known = new Map<Fact, boolean>()
  const isOutdated = (fact: Fact): boolean => !known.getOrInsertComputed(fact, () => holds(checkout, fact))
  const reasons = new Map<string, string>()
  for (const test of tests) {
    const entry = record.get(test)
    const outdated = entry?.facts.find(isOutdated)
    if (entry === undefined) reasons.set(test, "not in the record")
    else if (!entry.hasPassed) reasons.set(test, "did not pass last time")
    else if (outdated !== undefined) reasons.set(test, `changed: ${subjectOf(outdated)}`)
  }
  return reasons
}

const failedFiles = (reports: ReadonlyArray<Report>): ReadonlyArray<string> =>
  reports.flatMap(({ failures }) => failures.map((failure) => failure.split(": ")[0] ?? ""))

/** After a run without probes: the next run with `--changed` repeats the files that failed. */
export const recordFailures = (root: string, reports: ReadonlyArray<Report>): void => {
  const record = new Map(readRecord(root))
  const failed = new Set(failedFiles(reports))
  for (const [file, entry] of record) if (failed.has(file)) record.set(file, { ...entry, hasPassed: false })
  if (record.size > 0) writeRecord(root, record)
}

export const runChanged = async (
  root: string,
  tests: ReadonlyArray<string>,
  run: RunFiles
): Promise<ReadonlyArray<Report>> => {
  // Read before the run, so that an edit during the run counts as a change next time.
  const checkout = new Checkout(root)
  const record = new Map([...readRecord(root)].filter(([file]) => tests.includes(file)))
  const reasons = select(checkout, record, tests)
  const files = [...reasons.keys()]
  console.log(`Running ${files.length} of ${tests.length} test files.`)
  const groups = [...Map.groupBy(reasons.values(), (reason) => reason)].sort((a, b) => b[1].length - a[1].length)
  for (const [reason, { length }] of groups.slice(0, reasonsShown))
    console.log(`${String(length).padStart(5)} ${reason}`)
  if (files.length === 0) return []

  const folder = mkdtempSync(join(tmpdir(), "reefkv-traces-"))
  try {
    const probes = writePlan(checkout, folder)
    const cases: Array<TestCase> = []
    const reports = await run(files, [`--preload=${join(import.meta.dir, "tracePreload.ts")}`], {
      env: { TEST_TRACES: folder },
      findsStrayErrors: true,
      onCase: (test) => cases.push(test)
    })
    const traces = readTraces(folder)
    const factsOf = factsFrom(checkout, probes, traces)
    const failed = failedFiles(reports)
    // A file that fails while it loads reports no test at all.
    const reported = new Set(cases.map(({ file }) => file))
    // Any file may have caused a failure that names none.
    const isExplained = failed.every((file) => reasons.has(file))
    for (const file of files) {
      const cpuMs = traces.get(file)?.[0]?.cpuMs
      const hasPassed = isExplained && reported.has(file) && !failed.includes(file)
      if (cpuMs === undefined) record.delete(file)
      else record.set(file, { hasPassed, cpuMs, facts: [...factsOf(file)] })
    }
    writeRecord(root, record)
    return reports
  } finally {
    rmSync(folder, { recursive: true })
  }
}
