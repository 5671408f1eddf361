/** The reply to an action says what became of its operator. */
import { expect, test } from "bun:test"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { carryOut } from "../../src/dashboard/actions.ts"

const noKey = { id: 6, atMs: 1_000, type: "SplitKeyNotFound", regionId: 2 }

/** Splits region 2 with operator 9, which starts at 1,000 ms. `later` are the events that arrive after its start. */
const split = ({ history = [], later = [] }) => {
  const events = [{ ...noKey, id: 5 }]
  const cancelled = []
  const scheduler = {
    addOperator: () =>
      Effect.sync(() => {
        events.push(...later)
        return { operatorId: 9, createdUnixMs: 1_000 }
      }),
    operatorHistory: Effect.succeed(history),
    cancelOperator: (regionId) => Effect.sync(() => cancelled.push(regionId))
  }
  return Effect.gen(function* () {
    const reply = yield* carryOut(scheduler, () => events, { action: "split", regionId: 2 }).pipe(
      Effect.catch(({ message, status }) => Effect.succeed(`${status} ${message}`)),
      Effect.forkChild
    )
    yield* TestClock.adjust("11 seconds")
    return { text: yield* Fiber.join(reply), cancelled }
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)
}

test("an operator that has ended is reported as a success, or as a failure with its reason", async () => {
  expect((await split({ history: [{ operatorId: 9, state: "success" }] })).text).toBe("Region 2 was split.")
  expect((await split({ history: [{ operatorId: 9, state: "cancelled", reason: "store 1 is down" }] })).text).toBe(
    "409 the change of region 2 was not completed: store 1 is down"
  )
})

test("a split without a middle key is refused, and its operator is cancelled", async () => {
  expect(await split({ later: [noKey] })).toEqual({
    text: expect.stringContaining("409 region 2 was not split"),
    cancelled: [2]
  })
})

test("earlier operators, late events and other regions do not decide a running split", async () => {
  const later = [
    { ...noKey, atMs: 999 },
    { ...noKey, id: 7, regionId: 3 }
  ]
  expect(await split({ history: [{ operatorId: 8, state: "success" }], later })).toEqual({
    text: expect.stringContaining("has not finished yet"),
    cancelled: []
  })
})
