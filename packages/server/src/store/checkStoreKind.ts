/** Keeps a new store out of a cluster of TiKV's stores. PD and the schedulers of 0.10 and earlier would accept it. */

import { retryUnavailable, type SchedulerClientService, type SchedulerError } from "@reefkv/core"
import { schedulerError } from "@reefkv/scheduler"
import type { metapb } from "@reefkv/wire"
import { whyOtherKind } from "@reefkv/wire/internal"
import { Effect } from "effect"

const checkKind = (scheduler: SchedulerClientService, store: metapb.Store): Effect.Effect<void, SchedulerError> =>
  Effect.flatMap(scheduler.getAllStores, (members) => {
    const refusal = whyOtherKind(members, store)
    return refusal === undefined ? Effect.void : Effect.fail(schedulerError("refused", refusal))
  })

/** The check for a store that has no id yet. It waits for the scheduler. */
export const checkNewStoreKind = Effect.fnUntraced(function* (scheduler: SchedulerClientService, store: metapb.Store) {
  if (yield* scheduler.isBootstrapped) yield* checkKind(scheduler, store)
}, retryUnavailable)

/** Repeats the check at the registration, because TiKV may have bootstrapped the cluster after the store got its id. */
export const withKindCheck = (scheduler: SchedulerClientService): SchedulerClientService => ({
  ...scheduler,
  putStore: Effect.fnUntraced(function* (store: metapb.Store) {
    const { isProbe = false, starts = 0 } = store.run ?? {}
    // PD takes a probe for a registration. Our scheduler, which `servesDual` identifies, does not.
    const mayJoin = isProbe ? !(yield* scheduler.servesDual ?? Effect.succeed(false)) : starts === 0
    if (mayJoin) yield* checkKind(scheduler, store)
    return yield* scheduler.putStore(store)
  })
})
