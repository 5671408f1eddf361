import { expect, test } from "bun:test"
import { Engine, WriteBatch } from "@reefkv/engine"
import { MemoryEngine } from "@reefkv/engine-memory"
import { schedulerError } from "@reefkv/scheduler"
import { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { makeAddressBook } from "../../src/store/transport/AddressBook.ts"
import { keepAddresses, loadAddresses } from "../../src/store/transport/savedAddresses.ts"

const away = Effect.fail(schedulerError("unavailable", "no answer"))
const store = (id, address, more = {}) => metapb.Store.create({ id, address, ...more })
const withEngine = (body) =>
  Effect.flatMap(Engine, (engine) => Effect.gen(() => body(engine))).pipe(
    Effect.scoped,
    Effect.provide([MemoryEngine.layer(), TestClock.layer()]),
    Effect.runPromise
  )

test("stores that were never contacted are found after a restart without a scheduler", () =>
  withEngine(function* (engine) {
    let stores = [store(1, "a:1"), store(2, "b:1")]
    const observer = {}
    yield* keepAddresses({
      addresses: yield* makeAddressBook({ getStore: () => away }),
      engine,
      router: { observe: (one) => Object.assign(observer, one) },
      scheduler: { getAllStores: Effect.sync(() => stores) }
    })
    const afterRestart = Effect.fnUntraced(function* (storeId) {
      const book = yield* makeAddressBook({ getStore: () => away }, yield* loadAddresses(engine))
      return yield* Effect.orElseSucceed(book.addressOf(storeId), () => "none")
    })
    yield* TestClock.adjust(1_000)
    expect(yield* afterRestart(2)).toBe("b:1")

    // A new peer is on a store that has joined since.
    stores = [...stores, store(3, "c:1")]
    observer.onRegion(7, metapb.Region.create({ peers: [metapb.Peer.create({ id: 8, storeId: 3 })] }))
    yield* TestClock.adjust(1)
    expect(yield* afterRestart(3)).toBe("c:1")

    // A scheduler that has lost its data does not know store 1 yet.
    stores = [store(2, "b:1", { state: metapb.StoreState.Tombstone }), store(3, "moved:1")]
    yield* TestClock.adjust(31_000)
    expect(yield* Effect.forEach([1, 2, 3], afterRestart)).toEqual(["a:1", "none", "moved:1"])
  }))

test("a record that cannot be read does not keep the store from starting", () =>
  withEngine(function* (engine) {
    const batch = new WriteBatch()
    batch.put("raft", new TextEncoder().encode("store/addresses"), new TextEncoder().encode("[[1"))
    yield* engine.write(batch, { sync: true })
    expect(yield* loadAddresses(engine)).toEqual([])
  }))
