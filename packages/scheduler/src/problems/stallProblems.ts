/**
 * Reports the required changes that make no progress. There is one line for each kind of change and store, which gives
 * the reason of the region that has been stalled longest.
 */
import { type RegionId, type StoreId, terminalLine } from "@reefkv/wire"
import type { Change, Stall } from "../cluster/wanted.ts"
import { count, duration } from "../common/words.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import { type Problem, problemSeverities } from "../contract/Problem.ts"
import { obstacleAdvice, shortened } from "./obstacleAdvice.ts"
import { problemRegionsMax } from "./regionProblems.ts"

/** If one kind of change stalls on more stores than this, the remaining stores share one line. */
export const stallLinesPerChangeMax = 8

const titleOf = (change: Change, store: string): string =>
  ({
    removal: `the removal of ${store}`,
    replacement: `the replacement of the replicas on ${store}`,
    repair: `the replacement of the damaged replicas on ${store}`,
    missing: "the addition of missing replicas",
    surplus: "the removal of surplus replicas",
    placement: "the move of replicas to better places",
    joint: "the end of a joint configuration",
    "catch-up": `the catch-up of the replicas on ${store}`,
    eviction: `the transfer of the leaders from ${store}`,
    move: `a move to ${store}`
  })[change]

const problemOf = (stalls: ReadonlyArray<Stall>, config: SchedulerConfig): Problem => {
  const oldest = stalls.reduce((a, b) => (b.forMs > a.forMs ? b : a))
  const { change, failure, forMs, obstacles, reason } = oldest
  const storeIds = [...new Set(stalls.flatMap(({ storeId }) => storeId ?? []))]
  const regionIds = stalls.flatMap(({ regionId }) => regionId ?? [])
  const store = storeIds.length === 1 ? `store ${storeIds[0]}` : `${storeIds.length || "other"} stores`
  const where = regionIds.length === 0 ? "" : ` in ${count({ total: regionIds.length }, "region", "regions")}`
  const cause = shortened(reason) + (failure === undefined ? "" : `; the last operator ${shortened(failure)}`)
  const canCancel = change === "removal" && storeIds.length === 1 && regionIds.length > 0
  return {
    kind: "stalled-change",
    severity: problemSeverities["stalled-change"],
    change,
    count: stalls.length,
    text: terminalLine(`${titleOf(change, store)} has made no progress for ${duration(forMs)}${where}: ${cause}`),
    advice:
      obstacleAdvice(obstacles, config) + (canCancel ? ` \`ctl keep-store ${storeIds[0]}\` cancels the removal.` : ""),
    storeIds,
    regionIds: regionIds.slice(0, problemRegionsMax)
  }
}

/**
 * Drops the stalls of regions that are beyond repair, unless they block the removal of a store. Such a region already
 * has a critical problem, whose advice must be followed first.
 */
export const stallsBesideLosses = (
  stalls: ReadonlyArray<Stall>,
  beyondRepair: ReadonlySet<RegionId>
): ReadonlyArray<Stall> =>
  stalls.flatMap((stall): Stall | ReadonlyArray<Stall> => {
    if (stall.regionId === undefined || !beyondRepair.has(stall.regionId)) return stall
    return stall.change === "removal" ? { ...stall, obstacles: ["unwell"] } : []
  })

export const findStallProblems = (stalls: ReadonlyArray<Stall>, config: SchedulerConfig): ReadonlyArray<Problem> =>
  [...Map.groupBy(stalls, ({ change }) => change).values()].flatMap((ofChange) => {
    const byStore = [...Map.groupBy(ofChange, ({ storeId }) => storeId).values()]
    const rest = byStore.splice(stallLinesPerChangeMax - 1).flat()
    return [...byStore, ...(rest.length === 0 ? [] : [rest])].map((group) => problemOf(group, config))
  })

/**
 * Returns the advice for a problem that `change` would repair, if that change is stalled. Returns undefined if it is
 * not stalled.
 */
export const adviceIfStalled = (
  stalls: ReadonlyArray<Stall>,
  config: SchedulerConfig,
  change: Change,
  storeId?: StoreId
): string | undefined => {
  const stall = stalls.find((one) => one.change === change && (storeId === undefined || one.storeId === storeId))
  return (
    stall &&
    terminalLine(
      `The scheduler cannot repair this: ${shortened(stall.reason)}. ${obstacleAdvice(stall.obstacles, config)}`
    )
  )
}
