/**
 * Keeps ids unique even if the scheduler's directory was restored from an older copy, whose reserved ids have since
 * been used. Two peers or regions with the same id would break Raft, and the scheduler cannot see from its own data
 * that it is a copy.
 *
 * Each store therefore reports the highest id that it knows. After a start, no id is allocated until each store has
 * reported or counts as disconnected. If a store reports an id that this scheduler has not allocated, new ids begin at
 * the current Unix time in milliseconds, as after `takeOver`, because a dead store may know even higher ids.
 */
import type { StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import type { Cluster } from "../cluster/Cluster.ts"
import { isTombstone, livenessOf } from "../cluster/StoreInfo.ts"
import type { SchedulerError } from "../common/SchedulerError.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import type { IdAllocator } from "../records/IdAllocator.ts"

const pollMs = 20

export interface WitnessedIds extends IdAllocator {
  onHighestId(storeId: StoreId, highestId: number): Effect.Effect<void, SchedulerError>
}

/**
 * Wraps the allocator so that it waits for the stores' reports. Call it after the persisted stores have been loaded
 * into `cluster`.
 */
export const witnessedIds = (
  ids: IdAllocator,
  parts: {
    readonly cluster: Cluster
    readonly config: () => SchedulerConfig
    readonly nowMs: () => number
    readonly nowUnixMs: () => number
  }
): WitnessedIds => {
  const { cluster, config, nowMs, nowUnixMs } = parts
  const awaited = new Map(
    cluster.stores.flatMap((store) => (store.run === undefined || isTombstone(store) ? [] : [[store.meta.id, store]]))
  )
  const isAwaiting = (): boolean => {
    for (const [id, store] of awaited) if (livenessOf(store, nowMs(), config()) !== "alive") awaited.delete(id)
    return awaited.size > 0
  }
  const afterReports = Effect.fnUntraced(function* <A>(use: Effect.Effect<A, SchedulerError>) {
    while (isAwaiting()) yield* Effect.sleep(pollMs)
    return yield* use
  })
  return {
    ...ids,
    alloc: (count) => afterReports(ids.alloc(count)),
    ensure: (count) => afterReports(ids.ensure(count)),
    onHighestId: Effect.fnUntraced(function* (storeId: StoreId, highestId: number) {
      if (!ids.isPast(highestId)) {
        yield* ids.skipPast(Math.max(highestId, Math.floor(nowUnixMs())))
        yield* Effect.logWarning(
          `store ${storeId} knows id ${highestId}, which this scheduler has not allocated: its data directory is an older copy. The scheduler relearns the stores and regions from their heartbeats. Settings, keyspaces and etcd keys stay as they are in the older copy`
        )
      }
      awaited.delete(storeId)
    })
  }
}
