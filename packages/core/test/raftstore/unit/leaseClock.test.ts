import { expect, test } from "bun:test"
import { composeTimestamp, TIMESTAMP_MAX } from "@reefkv/wire"
import { LeaseClock } from "../../../src/raftstore/state/LeaseClock.ts"

/** `pass` moves both clocks and returns the lease clock. The wall clock shows whole milliseconds. */
const start = () => {
  let [monotonicMs, wallMs] = [0, 1_000_000]
  const clock = new LeaseClock({ currentTimeMillisUnsafe: () => Math.floor(wallMs) }, monotonicMs, 800)
  return (byMonotonicMs: number, byWallMs = byMonotonicMs) => {
    monotonicMs += byMonotonicMs
    wallMs += byWallMs
    return clock.read(monotonicMs)
  }
}

test("the wall clock's rounding does not add up", () => {
  const pass = start()
  for (let i = 1; i <= 10_000; i++) expect(pass(0.375)).toBe(i * 0.375)
})

test("a suspension counts once", () => {
  const pass = start()
  expect([pass(0, 60_000), pass(10)]).toEqual([60_000, 60_010])
})

test("a step backwards neither turns the clock back nor hides a later suspension", () => {
  const pass = start()
  expect([pass(10, -3_600_000), pass(0, 900)]).toEqual([10, 910])
})

test("many short suspensions add up", () => {
  const pass = start()
  for (let i = 0; i < 900; i++) pass(0, 1)
  expect(pass(0)).toBe(900)
})

const withScheduler = () => {
  const clock = new LeaseClock({ currentTimeMillisUnsafe: () => 0 }, 0, 800)
  const seen = { asked: 0 }
  clock.askScheduler = () => void seen.asked++
  return { clock, seen }
}

test("no lease covers a timestamp before the scheduler has answered, or long after its last answer", () => {
  const { clock, seen } = withScheduler()
  expect([clock.unseenMs(undefined, 0), clock.unseenMs(TIMESTAMP_MAX, 0), seen.asked]).toEqual([0, 0, 0])
  expect([clock.unseenMs(composeTimestamp(5_000, 0), 0), seen.asked]).toEqual([Infinity, 1])
  clock.onSchedulerTimestamp(composeTimestamp(5_000, 0), 0)
  expect([clock.unseenMs(composeTimestamp(5_530, 0), 500), seen.asked]).toEqual([30, 1])
  expect([clock.unseenMs(composeTimestamp(6_000, 0), 1_000), seen.asked]).toEqual([0, 2])
  expect(clock.unseenMs(composeTimestamp(15_000, 0), 10_000)).toBe(Infinity)
})

test("a scheduler whose time has stood still does not hide a pause after its next answer", () => {
  const { clock } = withScheduler()
  clock.onSchedulerTimestamp(composeTimestamp(5_000, 0), 0)
  clock.onSchedulerTimestamp(composeTimestamp(5_000, 1), 2_000)
  expect(clock.unseenMs(composeTimestamp(5_900, 0), 2_000)).toBe(900)
})
