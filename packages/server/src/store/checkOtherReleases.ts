/**
 * Keeps a store from starting while a store that is too old runs in its cluster. A scheduler of this release refuses the
 * old store's heartbeats, but older schedulers accept them, and do not announce their own release.
 *
 * The record of an old store is no reason to refuse, because that store may be stopped and waiting for its upgrade.
 * Only a heartbeat that arrives during this check is.
 */
import { retryUnavailable, type SchedulerClientService } from "@reefkv/core"
import { schedulerError } from "@reefkv/scheduler"
import { metapb, whyStoreIsTooOld } from "@reefkv/wire"
import { Effect } from "effect"

/** Stores send a heartbeat every second, unless they are configured otherwise. */
const heartbeatWaitMs = 3_000

export const checkOtherReleases = Effect.fnUntraced(function* (scheduler: SchedulerClientService) {
  const { lastStats } = scheduler
  if (lastStats === undefined || !(yield* scheduler.isBootstrapped)) return
  const check = Effect.fnUntraced(function* (store: metapb.Store) {
    const refusal = whyStoreIsTooOld(store)
    if (refusal === undefined || store.state === metapb.StoreState.Tombstone) return
    const before = yield* lastStats(store.id)
    if (before === undefined) return
    yield* Effect.sleep(heartbeatWaitMs)
    const after = yield* lastStats(store.id)
    // A store that has restarted meanwhile may have been upgraded.
    if (after?.startTime !== before.startTime || after.interval?.endTimestamp === before.interval?.endTimestamp) return
    return yield* schedulerError("refused", refusal)
  })
  yield* Effect.forEach(yield* scheduler.getAllStores, check, { concurrency: "unbounded", discard: true })
}, retryUnavailable)
