import { expect, test } from "bun:test"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { handOver } from "../../src/group/handOver.ts"

const self = { id: 1, address: "a:2379" }
const other = { id: 2, address: "b:2379" }

/** The virtual time until the node's regions may move. */
const handOverMs = ({ before = self, after = other, answer = Effect.void }) => {
  let leader = before
  const member = {
    view: { self, leader: () => leader },
    retire: Effect.sync(() => {
      leader = after
    })
  }
  const peers = {
    channelTo: (address) => (address === other.address ? Effect.succeed({ unary: () => answer }) : Effect.die(address))
  }
  return Effect.gen(function* () {
    const ended = yield* Effect.forkChild(Effect.andThen(handOver(member, peers), Clock.currentTimeMillis))
    yield* TestClock.adjust(10_000)
    return yield* Fiber.join(ended)
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)
}

test.each([20, 900])("clients have half a second to follow a successor that serves after %i ms", async (ms) => {
  expect(await handOverMs({ answer: Effect.sleep(ms) })).toBe(ms + 500)
})

test("a node goes on without a successor that is silent, or that fails", async () => {
  expect(await handOverMs({ answer: Effect.never })).toBe(1_000)
  expect(await handOverMs({ answer: Effect.fail("stopping") })).toBe(0)
})

test("a follower does not wait, and neither does a leader without a successor", async () => {
  expect(await handOverMs({ before: other })).toBe(0)
  expect(await handOverMs({ after: self })).toBe(0)
})
