import { expect, test } from "bun:test"
import { schedulerError } from "@reefkv/scheduler"
import { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { makeAddressBook } from "../../src/store/transport/AddressBook.ts"
import { refreshAddresses } from "../../src/store/transport/refreshAddresses.ts"

const away = Effect.fail(schedulerError("unavailable", "no answer"))
const store = (id, address, more = {}) => metapb.Store.create({ id, address, ...more })

test("stores that were never contacted are found while the scheduler is down", () =>
  Effect.gen(function* () {
    let stores = []
    const observer = {}
    const addresses = yield* makeAddressBook({ getStore: () => away })
    yield* refreshAddresses({
      addresses,
      router: { observe: (one) => Object.assign(observer, one) },
      scheduler: { getAllStores: Effect.suspend(() => (stores.length === 0 ? away : Effect.succeed(stores))) }
    })
    const find = (storeId) =>
      Effect.andThen(
        addresses.forget(storeId),
        Effect.orElseSucceed(addresses.addressOf(storeId), () => "none")
      )
    // The first request for the list fails, and is repeated.
    yield* TestClock.adjust(500)
    stores = [store(1, "a:1"), store(2, "b:1")]
    yield* TestClock.adjust(500)
    yield* TestClock.adjust(1_000)
    expect(yield* find(2)).toBe("b:1")

    // A new peer is on a store that has joined since.
    stores = [...stores, store(3, "c:1")]
    observer.onRegion(7, metapb.Region.create({ peers: [metapb.Peer.create({ id: 8, storeId: 3 })] }))
    yield* TestClock.adjust(1)
    expect(yield* find(3)).toBe("c:1")

    // A scheduler that has lost its data does not know store 1 yet.
    stores = [store(2, "b:1", { state: metapb.StoreState.Tombstone }), store(3, "moved:1")]
    yield* TestClock.adjust(31_000)
    expect(yield* Effect.forEach([1, 2, 3], find)).toEqual(["a:1", "none", "moved:1"])
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise))
