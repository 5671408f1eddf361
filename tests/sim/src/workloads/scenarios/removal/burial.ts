/** Scenarios in which a store that is being removed looks empty to the scheduler, although a region needs it. */
import type { SimStore } from "@reefkv/sim"
import { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import type { Scenario, Scenarios } from "../calm.ts"
import { heartbeatOf, peerOn, type Steps } from "../steps.ts"

const { Offline, Tombstone, Up } = metapb.StoreState

/** The timer does not save the regions during a plot. */
const scheduler = { maxReplicas: 1, regionFlushIntervalMs: 60_000 }
/** Long enough for a killed store to count as disconnected, and for the timer that buries stores. */
const silentMs = 2_500

const remove = (s: Steps, { storeId }: SimStore): void =>
  s.scheduler("the removal begins", (service) => service.removeStore(storeId, { force: false }))
const cancel = (s: Steps, { storeId }: SimStore): void =>
  s.scheduler("the removal is cancelled", (service) => service.cancelRemoveStore(storeId))
const assertState = (s: Steps, { storeId }: SimStore, wanted: metapb.StoreState): void => {
  const { state } = s.scheduler("the store's state", (service) => service.getStore(storeId)).store
  s.assert(state === wanted, `store ${storeId} has the state ${state} instead of ${wanted}`)
}
const othersOf = (s: Steps, store: SimStore) => s.stores.filter((one) => one !== store)

const afterMove = (members: number): Scenario => ({
  what: "a new scheduler keeps the silent store to which the only replica has just moved, and buries an empty store",
  options: { members, scheduler },
  plot: (s, { store, region }) => {
    const [next, empty] = othersOf(s, store) as [SimStore, SimStore]
    s.put("k", "v")
    s.operator({ kind: "transfer-peer", regionId: region.id, fromStoreId: store.storeId, toStoreId: next.storeId })
    s.until("the replica has moved", () => peerOn(s.region("k"), store) === undefined)
    for (const one of [next, empty]) s.kill(one)
    s.cluster.scheduler.kill(true)
    s.cluster.scheduler.start()
    s.until("the scheduler is up", () => s.cluster.scheduler.service !== undefined)
    for (const one of [next, empty]) remove(s, one)
    s.forMs(silentMs)
    assertState(s, next, Offline)
    assertState(s, empty, Tombstone)
    empty.wanted = false
    cancel(s, next)
    s.start(next)
    s.mustGet("k", "v")
  }
})

export const burial: Scenarios = {
  "burial/after-restart": afterMove(0),
  "burial/after-failover": afterMove(3),
  "burial/half-of-a-split": {
    what: "a silent store is kept while it has the part of a split that has never reported",
    options: { scheduler },
    plot: (s, { store, region }) => {
      const [next] = othersOf(s, store) as [SimStore]
      s.put("a", "v")
      s.hand((frame) => ((heartbeatOf(frame) ?? region.id) === region.id ? "pass" : "lose"))
      s.split("m")
      s.addCaughtUp("z", next)
      s.removePeer("z", store)
      s.untilReported(region.id, (known) => known.region !== undefined && peerOn(known.region, store) === undefined)
      s.kill(store)
      remove(s, store)
      s.forMs(silentMs)
      assertState(s, store, Offline)
      cancel(s, store)
      s.hand(undefined)
      s.start(store)
      s.mustGet("a", "v")
    }
  },
  "burial/cancelled": {
    what: "an empty store stays up after its removal was cancelled, whenever the scheduler's timer fires",
    options: { scheduler, disk: { syncMaxMs: 5 } },
    plot: (s, { store }) => {
      const [empty] = othersOf(s, store) as [SimStore]
      const id = empty.storeId
      s.scheduler("many removals begin and are cancelled", (service) => {
        // The cancellation is queued behind the removal, so that the timer cannot come between them.
        const both = [service.removeStore(id, { force: false }), service.cancelRemoveStore(id)]
        const once = Effect.andThen(Effect.all(both, { concurrency: 2 }), Effect.sleep(1))
        return Effect.result(Effect.repeat(once, { times: 600 }))
      })
      assertState(s, empty, Up)
    }
  }
}
