/**
 * Collects the resolved timestamps that stores report. No further commit can appear at or before a resolved timestamp,
 * so clients can read at it without asking a leader. The cluster's resolved timestamp is persisted before a client
 * receives it, so it does not decrease at a restart or a failover.
 *
 * ReefKV's stores report key ranges, and the cluster's timestamp is the minimum over all keys. TiKV reports one number
 * per store. With TiKV, the cluster's timestamp can therefore be too high after a leader has moved, but TiKV's stores
 * check each read themselves.
 *
 * Source: pd `server/cluster/cluster.go` CheckAndUpdateMinResolvedTS.
 */
import type { pdpb, StoreId } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import { isTombstone } from "../cluster/StoreInfo.ts"
import { later } from "../common/later.ts"
import { schedulerError } from "../common/SchedulerError.ts"
import type { ResolvedTimestamps } from "../contract/SchedulerService.ts"
import { type Parts, whenBootstrapped } from "../state/Parts.ts"
import { resolvedCommand } from "./gcRecords.ts"
import { TimestampRanges } from "./TimestampRanges.ts"

export const makeResolvedReports = (parts: Parts, loaded: bigint) => {
  const { cluster } = parts
  const reported = new Map<StoreId, bigint>()
  const saving = Semaphore.makeUnsafe(1)
  let ranges: TimestampRanges | undefined
  let saved = loaded

  /**
   * Computes the resolved timestamps of the cluster and its stores. A store that leads no region is left out, because
   * it commits nothing itself.
   */
  const timestamps = Effect.gen(function* (): Effect.fn.Return<ResolvedTimestamps> {
    const leading = cluster.stores.filter(
      (store) => !isTombstone(store) && cluster.regions.onStore(store.meta.id).leaders.size > 0
    )
    const stores = new Map(leading.map(({ meta }) => [meta.id, reported.get(meta.id) ?? loaded]))
    let smallest: bigint | undefined
    for (const ts of stores.values()) if (smallest === undefined || ts < smallest) smallest = ts
    const lowest = ranges?.lowest.ts ?? smallest ?? 0n
    // If the new timestamp cannot be persisted, return the previous timestamp, which is still valid.
    if (lowest > saved && (yield* Effect.isSuccess(parts.log.write([resolvedCommand(lowest)], { sync: true })))) {
      saved = lowest
    }
    return { cluster: saved, stores }
  })
  return {
    timestamps: saving.withPermit(Effect.uninterruptible(timestamps)),
    report: (storeId: StoreId, ts: bigint, resolved: ReadonlyArray<pdpb.ResolvedRange> | undefined) =>
      whenBootstrapped(parts, () => {
        if (cluster.store(storeId) === undefined) {
          return Effect.fail(schedulerError("notFound", `invalid store ID ${storeId}, not found`))
        }
        if (resolved !== undefined) {
          ranges ??= new TimestampRanges()
          ranges.raise(resolved, ({ resolvedTs }) => resolvedTs)
        }
        // A timestamp that is resolved for all keys is also resolved for the keys of this store.
        const least = ranges === undefined ? 0n : later(ranges.lowest.ts, saved)
        reported.set(storeId, later(ts, least))
        return Effect.void
      })
  }
}
