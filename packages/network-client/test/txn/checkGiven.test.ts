/** When a timestamp that a program has passed in needs the scheduler, and at which timestamp the snapshot then reads. */
import { expect, test } from "bun:test"
import { composeTimestamp } from "@reefkv/wire"
import { Effect } from "effect"
import { KvError } from "../../src/contract/KvError.ts"
import { makeCheckGiven } from "../../src/txn/checkGiven.ts"
import { ReadTimestamp } from "../../src/txn/ReadTimestamp.ts"

const at = (ms) => composeTimestamp(ms, 0)
const deadlineMs = 30_000

/** The client's own clock shows 5,000 ms. `asked` gets the deadline of each request to the scheduler. */
const clientOf = (answer) => {
  const asked = []
  const parts = {
    pastTs: 0n,
    routing: { pd: {}, runner: { nowMs: () => 0, clock: { currentTimeMillisUnsafe: () => 5_000 } } },
    timestamp: (untilMs) => {
      asked.push(untilMs)
      return answer
    }
  }
  const check = makeCheckGiven(parts, { check: () => Effect.void })
  return { asked, parts, readsAt: (ts) => Effect.runSync(check(ts, deadlineMs)) }
}

test("the scheduler is asked only about timestamps above all that the client has seen", () => {
  const { asked, parts, readsAt } = clientOf(Effect.succeed(at(4_000)))
  new ReadTimestamp(parts, () => deadlineMs).set(at(2_000))
  expect(readsAt(at(2_000))).toBe(at(2_000))
  expect(asked).toEqual([])
  expect(readsAt(at(3_000))).toBe(at(3_000))
  expect(readsAt(at(4_000))).toBe(at(4_000))
  expect(asked).toHaveLength(1)
})

test.each([4_500, 6_000])(
  "a snapshot at %d ms reads at the scheduler's present, whatever the client's clock says",
  (ms) => {
    expect(clientOf(Effect.succeed(at(4_000))).readsAt(at(ms))).toBe(at(4_000))
  }
)

test.each(["unavailable", "deadline"])("while the scheduler fails as %s, only the past can be read", (reason) => {
  const { asked, readsAt } = clientOf(Effect.fail(new KvError({ reason, message: "no scheduler answers" })))
  expect(readsAt(at(5_000))).toBe(at(5_000))
  expect(() => readsAt(at(5_001))).toThrow("no scheduler answers")
  expect(asked).toEqual([250, deadlineMs])
})

test("another error of the scheduler is reported", () => {
  const { readsAt } = clientOf(Effect.fail(new KvError({ reason: "denied", message: "the token has expired" })))
  expect(() => readsAt(at(1_000))).toThrow("the token has expired")
})
