import { expect, test } from "bun:test"
import { metapb, pdpb } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { checkOtherReleases } from "../../src/store/checkOtherReleases.ts"

const statsAt = (endTimestamp: number, startTime = 1) =>
  pdpb.StoreStats.create({ startTime, interval: { startTimestamp: 0, endTimestamp } })

/** Returns the refusal of a start beside store 4, whose last heartbeat is `before` at first, and then `after`. */
const refusalBeside = (store: Partial<metapb.Store>, before, after) => {
  const answers = [before, after]
  const scheduler = {
    isBootstrapped: Effect.succeed(true),
    getAllStores: Effect.succeed([metapb.Store.create({ id: 4, address: "old:20160", apiVersion: "V1", ...store })]),
    lastStats: () => Effect.sync(() => answers.shift())
  }
  return Effect.gen(function* () {
    const check = yield* Effect.forkChild(checkOtherReleases(scheduler))
    yield* TestClock.adjust("1 minute")
    return yield* Effect.catch(Fiber.join(check), ({ message, reason }) => Effect.succeed(`${reason}: ${message}`))
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)
}
const old = { gitHash: "0.13.0" }

test("a store does not start while the scheduler accepts the heartbeats of an old store", async () => {
  expect(await refusalBeside(old, statsAt(10), statsAt(13))).toStartWith(
    "refused: store 4 at old:20160 runs ReefKV 0.13.0"
  )
})

test.each([
  ["a running store of 0.14", { gitHash: "0.14.0" }, statsAt(10), statsAt(13)],
  ["the record of an old store that the scheduler has not heard", old, undefined, undefined],
  ["an old store that has stopped", old, statsAt(10), statsAt(10)],
  ["an old store that restarts meanwhile", old, statsAt(10), statsAt(13, 12)],
  ["an old store whose scheduler restarts meanwhile", old, statsAt(10), undefined]
])("a store starts beside %s", async (_, store, before, after) => {
  expect(await refusalBeside(store, before, after)).toBeUndefined()
})
