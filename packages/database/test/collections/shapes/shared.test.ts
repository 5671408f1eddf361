import { expect, test } from "bun:test"
import { sharedInTime } from "../../../src/collections/shapes/shared.ts"
import { KvError } from "../../../src/errors/errors.ts"
import { makeClock } from "../../../src/time/Clock.ts"

const kvError = (reason) => new KvError({ reason, message: reason })

test.each([
  [kvError("deadline"), "again"],
  [kvError("unavailable"), "again"],
  [kvError("denied"), "denied"],
  [Object.assign(new Error("other"), { reason: "deadline" }), "other"]
])("a late caller retries only after a timeout, and leaves no timer: case %#", async (error, outcome) => {
  let nowMs = 0
  let timers = 0
  const setTimer = () => {
    timers++
    return () => void timers--
  }
  const clock = makeClock(() => nowMs, setTimer)
  const running = new Map()
  const first = Promise.withResolvers()
  const call = (work) => sharedInTime(clock, running, "key", work).catch(({ message }) => message)
  const early = call(() => first.promise)
  nowMs = 1_000
  const late = call(async () => "again")
  first.reject(error)
  expect([await early, await late, timers]).toEqual([error.message, outcome, 0])
})
