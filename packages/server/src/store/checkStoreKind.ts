/**
 * Prevents a new ReefKV store from joining a cluster of TiKV stores. The store checks this itself, because PD would
 * accept it.
 */

import { retryUnavailable, type SchedulerClientService, type SchedulerError } from "@reefkv/core"
import { schedulerError } from "@reefkv/scheduler"
import type { metapb } from "@reefkv/wire"
import { whyOtherKind } from "@reefkv/wire"
import { Effect } from "effect"

const checkKind = (scheduler: SchedulerClientService, store: metapb.Store): Effect.Effect<void, SchedulerError> =>
  Effect.flatMap(scheduler.getAllStores, (members) => {
    const refusal = whyOtherKind(members, store)
    return refusal === undefined ? Effect.void : Effect.fail(schedulerError("refused", refusal))
  })

/** Checks a store that has no id yet. Retries until the scheduler answers. */
export const checkNewStoreKind = Effect.fnUntraced(function* (scheduler: SchedulerClientService, store: metapb.Store) {
  if (yield* scheduler.isBootstrapped) yield* checkKind(scheduler, store)
}, retryUnavailable)

/** Repeats the check at the registration, because TiKV may have bootstrapped the cluster after the store got its id. */
export const withKindCheck = (scheduler: SchedulerClientService): SchedulerClientService => ({
  ...scheduler,
  putStore: Effect.fnUntraced(function* (store: metapb.Store) {
    const { isProbe = false, starts = 0 } = store.run ?? {}
    // PD would treat a probe as a real registration, so a probe needs the check too. ReefKV's scheduler, which is
    // recognised by `servesDual`, does not register a probing store.
    const mayJoin = isProbe ? !(yield* scheduler.servesDual ?? Effect.succeed(false)) : starts === 0
    if (mayJoin) yield* checkKind(scheduler, store)
    return yield* scheduler.putStore(store)
  })
})
