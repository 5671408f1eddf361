/**
 * Keeps timestamps above the stores' commits, even if the scheduler's records are lost or an older copy, and its clock
 * is slow. A read at a lower timestamp would miss committed rows.
 *
 * A store's first report after the scheduler's start raises the time if it proves that the time is behind. A starting
 * store reports before it serves. Later reports are ignored, because a client can commit at a timestamp that no
 * scheduler has issued, and following it would make keys expire early. For the same reason, a commit that the records
 * already know proves nothing.
 *
 * No timestamp is issued before the first report of any store, or before all known stores count as disconnected. One
 * store is enough, because all stores save the scheduler's time.
 */
import { composeTimestamp, type metapb, type StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import type { Cluster } from "../cluster/Cluster.ts"
import { isTombstone, livenessOf } from "../cluster/StoreInfo.ts"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import { saveEveryMs } from "../time/StoreTime.ts"
import type { Tso } from "../time/Tso.ts"

const pollMs = 20
const waitMsMax = 10_000
/** The margin above the newest commit. It covers the locks of transactions that were committing at that moment. */
const commitMarginMs = 3_000

export interface WitnessedTimestamps extends Pick<Tso, "next" | "nextUnsafe"> {
  /** Call it before the scheduler records `run`. */
  onReport(storeId: StoreId, run: metapb.StoreRun | undefined): Effect.Effect<void, SchedulerError>
}

/** Wraps the timestamp oracle. Call it after the persisted stores have been loaded into `cluster`. */
export const witnessedTimestamps = (
  tso: Tso,
  parts: {
    readonly cluster: Cluster
    readonly config: () => SchedulerConfig
    readonly nowMs: () => number
    readonly isFailover: boolean
  }
): WitnessedTimestamps => {
  const { cluster, config, isFailover, nowMs } = parts
  const reported = new Set<StoreId>()
  const awaited = isFailover ? [] : cluster.stores.filter((store) => store.run !== undefined && !isTombstone(store))
  const recordedCommitMs = Math.max(0, ...cluster.stores.map(({ run }) => run?.usage?.newestCommitMs ?? 0))
  // A cluster without stores is the result of `takeOver`. Nothing can be read before its first store has joined.
  const hasNoStores = cluster.bootstrapped && cluster.stores.length === 0
  let isOpen = false
  const mayIssue = (): boolean => {
    isOpen ||= !hasNoStores && awaited.every((store) => livenessOf(store, nowMs(), config()) !== "alive")
    return isOpen
  }
  const afterReport = Effect.fnUntraced(function* (count: number) {
    for (let waitedMs = 0; !mayIssue(); waitedMs += pollMs) {
      if (waitedMs >= waitMsMax) {
        return yield* schedulerError("unavailable", "timestamps wait until a store has reported: start the stores")
      }
      yield* Effect.sleep(pollMs)
    }
    return yield* tso.next(count)
  })

  /** Returns the time that the report demands, or 0 if the scheduler's time is not behind. */
  const neededMs = (storeId: StoreId, { starts, usage }: metapb.StoreRun): number => {
    if (usage === undefined) return 0
    const { newestCommitMs, savedTimeMs } = usage
    const physicalMs = tso.physicalMs()
    // The saved time is the store's estimate, so it counts only if the records have missed a start of that store.
    const hasMissedStart = (cluster.store(storeId)?.run?.starts ?? -1) < starts
    return Math.max(
      newestCommitMs > Math.max(physicalMs, recordedCommitMs) ? newestCommitMs + commitMarginMs : 0,
      hasMissedStart && savedTimeMs > physicalMs ? savedTimeMs + saveEveryMs + commitMarginMs : 0
    )
  }

  return {
    next: (count) => Effect.suspend(() => (mayIssue() ? tso.next(count) : afterReport(count))),
    nextUnsafe: (count) => (mayIssue() ? tso.nextUnsafe(count) : undefined),
    onReport: Effect.fnUntraced(function* (storeId: StoreId, run: metapb.StoreRun | undefined) {
      if (reported.has(storeId)) return
      const toMs = run === undefined ? 0 : neededMs(storeId, run)
      if (toMs > 0) {
        const behindMs = toMs - tso.physicalMs()
        yield* tso.raise(composeTimestamp(toMs, 0))
        yield* Effect.logWarning(
          `store ${storeId} has seen timestamps that this scheduler has not reached, so the time moves ahead by ${behindMs} ms. Check the clock`
        )
      }
      reported.add(storeId)
      isOpen = true
    })
  }
}
