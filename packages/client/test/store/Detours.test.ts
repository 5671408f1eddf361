/** When requests for a store go through another one, on virtual time. */
import { expect, test } from "bun:test"
import { GrpcCode, GrpcError, notConnected } from "@reefkv/rpc"
import { Effect, FiberSet } from "effect"
import { TestClock } from "effect/testing"
import { Detours } from "../../src/store/Detours.ts"
import { StoreLinks } from "../../src/store/StoreLinks.ts"

/** `open` has the ways that work: "1" directly to store 1, "2>1" through store 2. */
const withWays = (name, ways, body) =>
  test(name, () =>
    Effect.gen(function* () {
      const open = new Set(ways)
      const asked = []
      const abandoned = []
      const detours = new Detours({
        fork: yield* FiberSet.makeRuntime(),
        storeIds: () => [1, 2, 3],
        onDetour: (storeId) => abandoned.push(storeId),
        answers: (storeId, via) =>
          Effect.suspend(() => {
            const way = via === undefined ? `${storeId}` : `${via}>${storeId}`
            asked.push(way)
            return open.has(way) ? Effect.succeed(true) : Effect.delay(Effect.succeed(false), 500)
          })
      })
      detours.check(1)
      yield* Effect.gen(() => body({ abandoned, asked, detours, open }))
    }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)
  )

withWays(
  "a store that answers is asked once, however many calls wait for it",
  ["1", "2>1"],
  function* ({ asked, detours }) {
    yield* TestClock.adjust(900)
    detours.check(1)
    yield* TestClock.adjust(10_000)
    expect([asked, detours.viaOf(1)]).toEqual([["1"], undefined])
  }
)

withWays("a dead store gets no detour", [], function* ({ abandoned, detours }) {
  yield* TestClock.adjust(10_000)
  expect([abandoned, detours.viaOf(1)]).toEqual([[], undefined])
})

withWays("nor does a store that was paused for a moment", [], function* ({ abandoned, open }) {
  yield* TestClock.adjust(400)
  open.add("1").add("2>1")
  yield* TestClock.adjust(10_000)
  expect(abandoned).toEqual([])
})

withWays(
  "a detour moves when its store fails, and ends when the direct way is reliable",
  ["3>1"],
  function* ({ abandoned, detours, open }) {
    yield* TestClock.adjust(1_000)
    expect(detours.viaOf(1)).toBe(3)
    open.add("2>1").delete("3>1")
    yield* TestClock.adjust(2_000)
    expect([detours.viaOf(1), abandoned]).toEqual([2, [1, 1]])
    for (let i = 0; i < 5; i++) {
      open.add("1")
      yield* TestClock.adjust(2_000)
      open.delete("1")
      yield* TestClock.adjust(2_000)
      expect(detours.viaOf(1)).toBe(2)
    }
    open.add("1")
    yield* TestClock.adjust(7_000)
    expect(detours.viaOf(1)).toBeUndefined()
  }
)

const failing = (code, message) => ({ unary: () => Effect.fail(new GrpcError({ code, message })) })
const unconnected = failing(GrpcCode.unavailable, `${notConnected}: the connection was refused`)
const silent = failing(GrpcCode.deadlineExceeded, "Deadline exceeded")
const working = { unary: () => Effect.succeed({}) }

test.each([
  ["a store that has restarted gets no detour while its channel waits to reconnect", unconnected, working, undefined],
  ["a store that refuses new connections too gets a detour", unconnected, unconnected, 2],
  ["a store whose open connection is silent gets a detour", silent, working, 2]
])("%s", (_, channel, newChannel, via) =>
  Effect.gen(function* () {
    let openChannels = 0
    const openChannel = Effect.acquireRelease(
      Effect.as(
        Effect.sync(() => openChannels++),
        newChannel
      ),
      () => Effect.sync(() => openChannels--)
    )
    const links = new StoreLinks({ storeId: 1, address: "one" }, [channel], {
      defer: queueMicrotask,
      batchMax: 1,
      drains: true,
      openChannel
    })
    const detours = new Detours({
      fork: yield* FiberSet.makeRuntime(),
      storeIds: () => [1, 2],
      onDetour: () => {},
      answers: (_, through) => (through === undefined ? links.answers() : Effect.succeed(true))
    })
    detours.check(1)
    yield* TestClock.adjust(500)
    expect([detours.viaOf(1), openChannels]).toEqual([via, 0])
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)
)
