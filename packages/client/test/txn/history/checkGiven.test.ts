import { expect, test } from "bun:test"
import { Effect } from "effect"
import { givenTimestampOf, makeCheckGiven } from "../../../src/txn/history/checkGiven.ts"
import { at, never, run, start } from "./fakePd.ts"

const checkOn = (t, history = () => Effect.void) => {
  const check = makeCheckGiven(t.routing, { check: history })
  return (ts) => run(check(ts, never))
}

test("only a string of digits is converted to a timestamp", () => {
  expect(["17", "", "-1", "0x11", "soon", 17].map(givenTimestampOf)).toEqual([17n, "", "-1", "0x11", "soon", 17])
})

test.each([
  [7, "invalid-argument"],
  [0, "invalid-argument"],
  [Symbol("now"), "invalid-argument"],
  [-1n, "too-old"],
  ["soon", "too-old"]
])("%p is refused as %s, without a request", async (given, reason) => {
  const t = start()
  const message = expect.stringContaining("timestamp must be a non-negative bigint")
  await expect(checkOn(t)(given)).rejects.toMatchObject({ reason, message })
  expect(t.calls).toEqual([])
})

test("on ReefKV, the client checks the start of the history, and leaves the future to the stores", async () => {
  const t = start()
  t.kind.name = "ReefKV"
  const check = checkOn(t, (_where, ts) => (ts < 7n ? Effect.fail(new Error("restored")) : Effect.void))
  await expect(check(6n)).rejects.toThrow("restored")
  expect([await check(at(t.nowMs + 1)), t.calls]).toEqual([undefined, []])
})
