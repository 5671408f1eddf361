/** The problems that follow from the stores' measurements: faults (health/Verdict.ts), wrong clocks and notices. */
import { clockAheadMs, type StoreInfo } from "../cluster/StoreInfo.ts"
import type { Problem } from "../contract/Problem.ts"
import type { Verdict } from "../health/Verdict.ts"
import { gapText, notableGapMs } from "../time/gap.ts"
import { faultProblems, type Named, noticeProblems, problemOf, unmeasuredProblems } from "./faultProblems.ts"
import { type NamedNotices, nameProblems } from "./nameProblems.ts"

export const machineOf = ({ meta }: StoreInfo): string => meta.nodeAddress || meta.address

const named = (store: StoreInfo): Named => ({
  name: `store ${store.meta.id} (${machineOf(store)})`,
  machine: machineOf(store),
  storeIds: [store.meta.id]
})

/**
 * Finds the measured problems of `stores`, which must not include tombstones. Pass `scheduler` only for a standalone
 * scheduler, because a scheduler group compares the clocks of its members itself.
 */
export const findStoreFaults = (
  stores: ReadonlyArray<StoreInfo>,
  verdict: Verdict,
  scheduler: Named | undefined,
  leader?: NamedNotices
): ReadonlyArray<Problem> => {
  const namedOf = (id: number): Named => {
    const store = stores.find(({ meta }) => meta.id === id)
    return store === undefined ? { name: `store ${id}`, machine: "", storeIds: [] } : named(store)
  }
  const running = stores.filter(({ meta }) => verdict.faultOf(meta.id)?.kind !== "silent")
  // Hide the notices that a store routes around a failed link while any store has a fault, because they are often just
  // a symptom of that fault.
  const hasFault = stores.some(({ meta }) => verdict.faultOf(meta.id) !== undefined)
  const noticesOf = ({ stats }: StoreInfo) =>
    stats?.health?.notices.filter(({ kind }) => !(hasFault && kind === "unreachable"))
  const isMeasured = (store: StoreInfo) => verdict.isMeasured(store.meta.id) && !isClockInDoubt(store)
  return [
    ...running.flatMap((store) => {
      const fault = verdict.faultOf(store.meta.id)
      // Do not report the lag of a store with damaged replicas. A halted replica always lags, and is reported as a
      // separate problem.
      const isExplained = fault?.kind === "lagging-store" && (store.stats?.damagedRegionsId.length ?? 0) > 0
      return isExplained ? [] : faultProblems(store.meta.id, fault, namedOf)
    }),
    ...findWrongClocks(running, scheduler),
    ...running.flatMap((store) => noticeProblems(named(store), noticesOf(store))),
    ...nameProblems([
      ...running.map((store) => ({ ...named(store), notices: noticesOf(store) })),
      ...(leader ? [leader] : [])
    ]),
    ...unmeasuredProblems(running.filter((store) => !isMeasured(store)).map(named))
  ]
}

/**
 * True if the store's first clock readings are off, but are still too few to distinguish a wrong clock from delayed
 * heartbeats.
 */
const isClockInDoubt = (store: StoreInfo): boolean =>
  clockAheadMs(store) === undefined &&
  store.clockReadings !== undefined &&
  store.clockReadings.length > 0 &&
  Math.abs(Math.max(...store.clockReadings)) >= notableGapMs

const clockAdvice = "Set that clock, and keep it right with NTP."

const findWrongClocks = (stores: ReadonlyArray<StoreInfo>, scheduler: Named | undefined): ReadonlyArray<Problem> => {
  const read = stores.flatMap((store) => {
    const aheadMs = clockAheadMs(store)
    return aheadMs === undefined ? [] : [{ store, aheadMs }]
  })
  const differing = (fromMs: number) => read.filter(({ aheadMs }) => Math.abs(aheadMs - fromMs) >= notableGapMs)
  // If most stores agree with each other and not with the scheduler, the scheduler's clock is wrong.
  const middleMs = read.map(({ aheadMs }) => aheadMs).sort((a, b) => a - b)[Math.floor(read.length / 2)] ?? 0
  const agreeing = read.length - differing(middleMs).length
  const isOutvoted =
    scheduler !== undefined && Math.abs(middleMs) >= notableGapMs && agreeing >= 2 && agreeing * 2 > read.length
  const rightMs = isOutvoted ? middleMs : 0
  const wrong = (of: Named, aheadMs: number) =>
    problemOf(of, "wrong-clock", `the clock of ${of.name} is ${gapText(aheadMs)} the other clocks`, clockAdvice)
  return [
    ...(isOutvoted ? [wrong(scheduler, -middleMs)] : []),
    ...differing(rightMs).map(({ aheadMs, store }) => wrong(named(store), aheadMs - rightMs))
  ]
}
