/** Addresses: concurrent lookups share one request, addresses are kept until they fail, failures are not kept. */
import { expect, test } from "bun:test"
import { schedulerError } from "@reefkv/scheduler"
import { metapb } from "@reefkv/wire"
import { Deferred, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { makeAddressBook } from "../../src/store/transport/AddressBook.ts"

const bookOf = (getStore: (id: number) => Effect.Effect<metapb.Store, ReturnType<typeof schedulerError>>) =>
  Effect.runPromise(makeAddressBook({ getStore }))
const found = (store: Partial<metapb.Store>) => Effect.succeed(metapb.Store.create({ id: 1, ...store }))

test("concurrent lookups share one request, whose result is kept until `forget`", async () => {
  let asked = 0
  const gate = Deferred.makeUnsafe<void>()
  const book = await bookOf(() => {
    asked++
    return Effect.andThen(Deferred.await(gate), found({ address: "a:1" }))
  })
  const all = Effect.runPromise(
    Effect.all(
      Array.from({ length: 20 }, () => book.addressOf(1)),
      { concurrency: "unbounded" }
    )
  )
  Deferred.doneUnsafe(gate, Effect.void)
  expect(new Set(await all)).toEqual(new Set(["a:1"]))
  expect(asked).toBe(1)
  await Effect.runPromise(book.addressOf(1))
  expect(asked).toBe(1)
  await Effect.runPromise(book.forget(1))
  await Effect.runPromise(book.addressOf(1))
  expect(asked).toBe(2)
})

test("after a failure the next lookup asks again", async () => {
  let asked = 0
  const book = await bookOf(() =>
    ++asked === 1 ? Effect.fail(schedulerError("unavailable", "down")) : found({ address: "a:1" })
  )
  expect((await Effect.runPromise(Effect.flip(book.addressOf(1)))).message).toBe("store 1: down")
  expect(await Effect.runPromise(book.addressOf(1))).toBe("a:1")
})

test("while the scheduler is unavailable the last address is used, and requested again each time", async () => {
  const answers: Array<Effect.Effect<metapb.Store, ReturnType<typeof schedulerError>>> = [
    found({ address: "a:1" }),
    Effect.fail(schedulerError("unavailable", "down")),
    found({ address: "b:1" }),
    Effect.fail(schedulerError("notFound", "no such store")),
    Effect.fail(schedulerError("unavailable", "down"))
  ]
  const book = await bookOf(() => answers.shift()!)
  const next = async () => {
    const address = await Effect.runPromise(
      Effect.match(book.addressOf(1), { onSuccess: (a) => a, onFailure: (e) => e.message })
    )
    await Effect.runPromise(book.forget(1))
    return address
  }
  expect(await next()).toBe("a:1")
  // The last address is not cached: the next lookup asks the scheduler without a `forget`.
  expect(await Effect.runPromise(book.addressOf(1))).toBe("a:1")
  expect(await next()).toBe("b:1")
  expect(await next()).toBe("store 1: no such store")
  expect(await next()).toBe("store 1: down")
})

test("if the scheduler does not answer, the last address is used after a short wait", () =>
  Effect.runPromise(
    Effect.gen(function* () {
      let asked = 0
      const book = yield* makeAddressBook({
        getStore: () => (++asked === 1 ? found({ address: "a:1" }) : Effect.never)
      })
      yield* book.addressOf(1)
      yield* book.forget(1)
      const fiber = yield* Effect.forkChild(book.addressOf(1))
      yield* TestClock.adjust(2_000)
      expect(fiber.pollUnsafe()).toBeDefined()
      expect(yield* Fiber.join(fiber)).toBe("a:1")
    }).pipe(Effect.provide(TestClock.layer()))
  ))

test("the peer address is preferred to the client address; tombstones and invalid addresses are errors", async () => {
  const of = async (store: Partial<metapb.Store>) => {
    const book = await bookOf(() => found(store))
    return Effect.runPromise(Effect.match(book.addressOf(1), { onSuccess: (a) => a, onFailure: (e) => e.message }))
  }
  expect(await of({ address: "a:1", peerAddress: "b:2" })).toBe("b:2")
  expect(await of({ address: "a:1", state: metapb.StoreState.Tombstone })).toBe("store 1 is a tombstone")
  expect(await of({ address: "a:1", state: metapb.StoreState.Offline })).toBe("a:1")
  expect(await of({ address: "nonsense" })).toContain("is not host:port")
})

test("a listed address is used without a request, until it fails", async () => {
  const book = await bookOf(() => found({ address: "b:1" }))
  book.learn([metapb.Store.create({ id: 1, address: "a:1" })])
  expect(await Effect.runPromise(book.addressOf(1))).toBe("a:1")
  await Effect.runPromise(book.forget(1))
  expect(await Effect.runPromise(book.addressOf(1))).toBe("b:1")
})
