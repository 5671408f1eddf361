/**
 * Remembers the stores whose replicas had to be moved away, so that the balancers do not refill a store that must soon
 * be emptied again. There are two causes: the disk was low on space, or the store stopped sending heartbeats.
 *
 * Such a store is put on hold, which means that it is not refilled. The hold lasts twice the longest pause between two
 * occurrences of the cause. A cause that recurs at a fixed interval therefore stops moving replicas after the first
 * cycles: each further refill needs a pause twice as long as before. Only a cause that recurs less often than
 * `holdMsMax` moves replicas each time. A hold never delays a repair.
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
 * The bounds of the hold time for each cause. `freeRefills` is the number of evacuations after which a store is still
 * refilled without a hold. It lets a store that returns from a crash or a repair be refilled at once, unless that keeps
 * happening.
 */
const rules = {
  space: { freeRefills: 0, holdMsMin: 20 * minute, holdMsMax: 48 * hour },
  silence: { freeRefills: 2, holdMsMin: minute, holdMsMax: 6 * hour }
} as const

/**
 * The minimum hold time for a store whose disk has hardly recovered: its usage is still within `marginRatio` of
 * `lowSpaceRatio`.
 */
const nearLimitHoldMsMin = 6 * hour
/**
 * The used ratio of a disk is rounded up to a multiple of `1 / peakSteps`. This also bounds the number of peaks that
 * are kept per store.
 */
const peakSteps = 200

/** The history of one cause on one store. All times are monotonic milliseconds. */
export interface Evacuation {
  readonly storeId: StoreId
  readonly cause: Cause
  /** The number of occurrences of the cause that made replicas move away. */
  count: number
  /**
   * Whether the cause is present now. `evacuated` means that it is present and that `count` already includes this
   * occurrence.
   */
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

/** True if the store shows the cause now. Missing heartbeats do not count if the store was stopped on purpose. */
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
 * True if the entry can be deleted, because the cause has long been absent. The entry is also kept if the disk came
 * near `lowSpaceRatio` in that time: a store that has shed just enough replicas stays below the limit in later cycles,
 * although the cause persists.
 */
const isOver = (one: Evacuation, config: SchedulerConfig, nowMs: number): boolean => {
  const sinceMs = nowMs - 2 * rules[one.cause].holdMsMax
  return one.seenMs < sinceMs && peakSince(one, sinceMs) <= Math.max(0, config.lowSpaceRatio - marginRatio)
}

export class Evacuations {
  /**
   * At most one entry for each store and cause. Entries outlive the store's record, because an extra store can rejoin
   * with the same id.
   */
  all: ReadonlyArray<Evacuation> = []

  /** Records an evacuation. Call it when an operator starts that removes a replica from the store for this cause. */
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

  /** Updates the entries from the stores' current state. Call it more often than the stores send heartbeats. */
  update(storeOf: (id: StoreId) => StoreInfo | undefined, config: SchedulerConfig, nowMs: number): void {
    for (const one of this.all) {
      const store = storeOf(one.storeId)
      if (store?.stats === undefined) continue
      // Skip the disk usage of a store that sends no heartbeats, because its last report is out of date.
      if (one.cause === "silence" || livenessOf(store, nowMs, config) === "alive") observe(one, store, config, nowMs)
    }
    this.all = this.all.filter((one) => !isOver(one, config, nowMs))
  }

  /**
   * Returns the highest used ratio of the store's disk, looking back as far as the store's hold time. Returns 0 if no
   * replica had to leave the store for lack of space.
   */
  recentPeakOf(store: StoreInfo, config: SchedulerConfig, nowMs: number): number {
    const one = this.find(store.meta.id, "space")
    if (one === undefined) return 0
    const isNearLimit = usedRatioOf(store) > config.lowSpaceRatio - marginRatio
    return peakSince(one, nowMs - Math.max(holdMsOf(one), isNearLimit ? nearLimitHoldMsMin : 0))
  }

  /** True if the store has repeatedly stopped sending heartbeats, and is still on hold after the last time. */
  isUnreliable(storeId: StoreId, nowMs: number): boolean {
    const one = this.find(storeId, "silence")
    return one !== undefined && nowMs - one.seenMs < holdMsOf(one)
  }

  private find(storeId: StoreId, cause: Cause): Evacuation | undefined {
    return this.all.find((one) => one.storeId === storeId && one.cause === cause)
  }
}
