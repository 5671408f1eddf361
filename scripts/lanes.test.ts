import { expect, test } from "bun:test"
import { type Batch, runLanes } from "./lanes.ts"
import { filesOf, isOffline, isPatient } from "./tiers.ts"

const files = filesOf("system")
const report = (passed: number) => ({ passed, failed: 0, failures: [] })

/** A file takes as many turns of the microtask queue as `turnsOf` says. */
const play = async (hasOwnNetworks: boolean, turnsOf: (batch: Batch) => number) => {
  const running = new Set<Batch>()
  const moments: Array<ReadonlyArray<Batch>> = []
  const run = async (batch: Batch) => {
    moments.push([...running.add(batch)])
    for (let turn = 0; turn < batch.files.length * turnsOf(batch); turn++) await undefined
    running.delete(batch)
    return report(batch.files.length)
  }
  const reports = await runLanes({ files, hasOwnNetworks, run, afterOnline: async () => [report(1_000)] })
  const batches = [...new Set(moments.flat())]
  expect(batches.flatMap((batch) => batch.files).sort()).toEqual([...files])
  expect(reports.reduce((sum, { passed }) => sum + passed, 0)).toBe(files.length + 1_000)
  const atOnce = (isCounted: (batch: Batch) => boolean) =>
    Math.max(...moments.map((all) => all.filter(isCounted).length))
  return { batches, atOnce }
}

test("each file runs once, and at most two batches with clusters at a time", async () => {
  const { atOnce, batches } = await play(true, () => 10)
  expect(atOnce(({ kind }) => kind !== "patient")).toBe(2)
  expect(atOnce(() => true)).toBe(3)
  for (const batch of batches) {
    expect(batch.files.every(isOffline)).toBe(batch.kind === "offline")
    if (batch.isLowPriority) expect(batch.files.every(isPatient)).toBe(true)
  }
})

test("a lane that has finished takes the files of the others", async () => {
  const { atOnce } = await play(true, ({ isLowPriority, kind }) => (isLowPriority ? 1_000 : kind === "online" ? 1 : 10))
  expect(atOnce(({ kind }) => kind === "offline")).toBe(2)
  expect(atOnce(({ kind }) => kind === "patient")).toBe(3)
})

test("without network namespaces, one batch with clusters runs at a time", async () => {
  const { atOnce } = await play(false, () => 10)
  expect(atOnce(({ kind }) => kind !== "patient")).toBe(1)
  expect(atOnce(({ kind }) => kind === "offline")).toBe(0)
})
