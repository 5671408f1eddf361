/**
 * Remembers the stores whose replicas had to leave, so that the balancers do not refill a store that must soon be emptied
 * again. The causes are a disk that was low on space, and a silent store.
 *
 * A store is held, which means not refilled, for twice the longest pause between two occurrences of the cause. So a
 * cause that returns at a fixed interval stops moving replicas after the first cycles, and each further refill needs a
 * pause of twice the length. Only a cause that returns less often than `holdMsMax` moves replicas each time. A hold
 * never delays a repair.
 *
 * PD averages the free space over a fixed ten minutes (`avgAvailable` in pd `pkg/core/store_stats.go`), which does not
 * cover longer cycles.
 */
import type { StoreId } from "@reefkv/wire"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import { livenessOf, type StoreInfo, usedRatioOf } from "./StoreInfo.ts"
import { marginRatio } from "./spaceFacts.ts"

const minute = 60_000
const hour = 60 * minute

export const causes = ["space", "silence"] as const
export type Cause = (typeof causes)[number]

/**
 * `freeRefills`: how often a store is refilled without a hold. So a store that returns from a crash or a repair is
 * refilled at once, unless that keeps happening.
 */
const rules = {
  space: { freeRefills: 0, holdMsMin: 20 * minute, holdMsMax: 48 * hour },
  silence: { freeRefills: 2, holdMsMin: minute, holdMsMax: 6 * hour }
} as const

/** The minimum hold for a disk that is still within the margin below the limit, and so has hardly recovered. */
const nearLimitHoldMsMin = 6 * hour
/** Readings of a disk are rounded up to this many steps, which is also the maximum number of peaks per store. */
const peakSteps = 200

/** All times are monotonic milliseconds. */
export interface Evacuation {
  readonly storeId: StoreId
  readonly cause: Cause
  /** The number of occurrences in which replicas have left. */
  count: number
  /** `evacuated`: the cause is present, and `count` includes this occurrence. */
  state: "absent" | "present" | "evacuated"
  /** When the cause was last present. */
  seenMs: number
  longestPauseMs: number
  /** The readings of the disk's used ratio that are higher than all later readings, the oldest and highest first. */
  peaks: Array<{ readonly ratio: number; readonly atMs: number }>
}

const holdMsOf = ({ cause, count, longestPauseMs }: Evacuation): number => {
  const { freeRefills, holdMsMax, holdMsMin } = rules[cause]
  return count <= freeRefills ? 0 : Math.min(holdMsMax, Math.max(holdMsMin, 2 * longestPauseMs))
}

const peakSince = ({ peaks }: Evacuation, sinceMs: number): number =>
  peaks.find(({ atMs }) => atMs > sinceMs)?.ratio ?? 0

/** A store that was stopped on purpose is not unreliable. */
const isPresent = (cause: Cause, store: StoreInfo, config: SchedulerConfig, nowMs: number): boolean =>
  cause === "space"
    ? usedRatioOf(store) > config.lowSpaceRatio
    : livenessOf(store, nowMs, config) !== "alive" && store.stats?.isStopping !== true

const observe = (one: Evacuation, store: StoreInfo, config: SchedulerConfig, nowMs: number): void => {
  if (one.cause === "space") {
    const ratio = Math.ceil(usedRatioOf(store) * peakSteps) / peakSteps
    one.peaks = [...one.peaks.filter((peak) => peak.ratio > ratio), { ratio, atMs: nowMs }]
  }
  if (!isPresent(one.cause, store, config, nowMs)) {
    one.state = "absent"
    return
  }
  if (one.state === "absent") {
    const pauseMs = nowMs - one.seenMs
    if (pauseMs <= rules[one.cause].holdMsMax) one.longestPauseMs = Math.max(one.longestPauseMs, pauseMs)
    one.state = "present"
  }
  one.seenMs = nowMs
}

/**
 * True if the evacuation can be forgotten. A disk that came near the limit also keeps the entry, because a store that
 * has given just enough replicas away stays below the limit in later cycles.
 */
const isOver = (one: Evacuation, config: SchedulerConfig, nowMs: number): boolean => {
  const sinceMs = nowMs - 2 * rules[one.cause].holdMsMax
  return one.seenMs < sinceMs && peakSince(one, sinceMs) <= Math.max(0, config.lowSpaceRatio - marginRatio)
}

export class Evacuations {
  /** At most one for each store and cause. They outlive the store's record, because an extra store returns with its id. */
  all: ReadonlyArray<Evacuation> = []

  /** Call it when an operator starts that removes a replica from the store for this cause. */
  onReplicaLeaving(store: StoreInfo, cause: Cause, config: SchedulerConfig, nowMs: number): void {
    if (!isPresent(cause, store, config, nowMs)) return
    const storeId = store.meta.id
    let one = this.find(storeId, cause)
    if (one === undefined) {
      one = { storeId, cause, count: 0, state: "present", seenMs: nowMs, longestPauseMs: 0, peaks: [] }
      this.all = [...this.all, one]
    }
    observe(one, store, config, nowMs)
    if (one.state !== "evacuated") one.count++
    one.state = "evacuated"
  }

  /** Call it more often than the stores send heartbeats. */
  update(storeOf: (id: StoreId) => StoreInfo | undefined, config: SchedulerConfig, nowMs: number): void {
    for (const one of this.all) {
      const store = storeOf(one.storeId)
      if (store?.stats === undefined) continue
      // The last report of a silent store says nothing about its disk now.
      if (one.cause === "silence" || livenessOf(store, nowMs, config) === "alive") observe(one, store, config, nowMs)
    }
    this.all = this.all.filter((one) => !isOver(one, config, nowMs))
  }

  /** The highest used ratio of the disk within the store's hold; 0 if no replica had to leave it for lack of space. */
  recentPeakOf(store: StoreInfo, config: SchedulerConfig, nowMs: number): number {
    const one = this.find(store.meta.id, "space")
    if (one === undefined) return 0
    const isNearLimit = usedRatioOf(store) > config.lowSpaceRatio - marginRatio
    return peakSince(one, nowMs - Math.max(holdMsOf(one), isNearLimit ? nearLimitHoldMsMin : 0))
  }

  /** True if the store keeps falling silent, and the hold after its last silence has not ended yet. */
  isUnreliable(storeId: StoreId, nowMs: number): boolean {
    const one = this.find(storeId, "silence")
    return one !== undefined && nowMs - one.seenMs < holdMsOf(one)
  }

  private find(storeId: StoreId, cause: Cause): Evacuation | undefined {
    return this.all.find((one) => one.storeId === storeId && one.cause === cause)
  }
}
