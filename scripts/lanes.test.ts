import { expect, test } from "bun:test"
import { type Batch, type Lanes, runLanes } from "./lanes.ts"
import { concurrencyFlag } from "./runTests.ts"
import { filesOf, isCrowded, isOffline, isPatient, isSimulated, isWaiting } from "./tiers.ts"

const files = filesOf("system")
const report = (passed: number) => ({ passed, failed: 0, failures: [] })

/** A file takes as many turns of the microtask queue as `turnsOf` says. */
const play = async (hasOwnNetworks: boolean, turnsOf: (batch: Batch) => number, more: Partial<Lanes> = {}) => {
  const running = new Set<Batch>()
  const moments: Array<ReadonlyArray<Batch>> = []
  const run = async (batch: Batch) => {
    moments.push([...running.add(batch)])
    for (let turn = 0; turn < batch.files.length * turnsOf(batch); turn++) await undefined
    running.delete(batch)
    return report(batch.files.length)
  }
  const reports = await runLanes({ files, hasOwnNetworks, run, afterOnline: async () => [report(1_000)], ...more })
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

test("a file whose tests share one thread has a batch of its own, with fewer tests at a time", async () => {
  const { batches } = await play(true, () => 10)
  const flags = Map.groupBy(batches, ({ files }) => concurrencyFlag(files))
  expect(flags.get("--max-concurrency=2").map(({ files }) => files)).toEqual(
    files.filter(isCrowded).map((one) => [one])
  )
  expect(flags.get("--max-concurrency=8")).toHaveLength(batches.length - files.filter(isCrowded).length)
})

test("the last batches have one file each, so that the lanes end together", async () => {
  const { batches } = await play(true, () => 10)
  const last = batches.filter(({ kind }) => kind === "offline").slice(-2)
  expect(last.map(({ files }) => files.length)).toEqual([1, 1])
})

test.each([
  [true, true, 3],
  [true, false, 2],
  [false, true, 1]
])("namespaces: %p, an idle core: %p, batches with clusters at a time: %d", async (hasOwnNetworks, isIdle, count) => {
  const { atOnce } = await play(hasOwnNetworks, ({ kind }) => (kind === "patient" ? 1 : 10), {
    hasIdleCore: async () => isIdle
  })
  expect(atOnce(({ kind }) => kind !== "patient")).toBe(count)
})

test("the first lane takes other files while the clients are being built", async () => {
  const { promise: prepared, resolve } = Promise.withResolvers<void>()
  const turnsOf = ({ files: some, kind }: Batch) => {
    if (some.includes(files.findLast(isOffline))) resolve()
    return kind === "online" ? 1 : 10
  }
  const { atOnce } = await play(true, turnsOf, { prepared, afterOnline: () => prepared.then(() => [report(1_000)]) })
  expect(atOnce(({ kind }) => kind === "offline")).toBe(2)
})

test.each([true, false])(
  "namespaces: %p, the fourth lane starts after the build, and takes only files that wait or simulate",
  async (hasOwnNetworks) => {
    const { promise: prepared, resolve } = Promise.withResolvers<void>()
    const batchesBeforeBuilt = 3
    const usual: Array<Batch> = []
    const spare: Array<Batch> = []
    const reports = await runLanes({
      files,
      hasOwnNetworks,
      prepared,
      afterOnline: async () => [],
      run: async (batch) => {
        for (let turn = 0; turn < 100; turn++) await undefined
        if (usual.push(batch) === batchesBeforeBuilt) resolve()
        return report(batch.files.length)
      },
      runSpare: async (batch) => {
        expect(usual.length).toBeGreaterThanOrEqual(batchesBeforeBuilt)
        expect(batch.kind).toBe(batch.isLowPriority ? "patient" : "offline")
        spare.push(batch)
        return report(batch.files.length)
      }
    })
    const filesIn = (batches: ReadonlyArray<Batch>) => batches.flatMap((batch) => batch.files).sort()
    expect(filesIn([...usual, ...spare])).toEqual([...files])
    expect(reports.reduce((sum, { passed }) => sum + passed, 0)).toBe(files.length)
    expect(filesIn(spare.filter(({ kind }) => kind === "patient"))).toEqual(files.filter(isSimulated))
    expect(filesIn(spare.filter(({ kind }) => kind === "offline"))).toEqual(
      hasOwnNetworks ? files.filter(isWaiting) : []
    )
  }
)
