import { expect, test } from "bun:test"
import { LeaseClock } from "../../../src/raftstore/state/LeaseClock.ts"

/** `pass` moves both clocks and returns the lease clock. The wall clock shows whole milliseconds. */
const start = () => {
  let [monotonicMs, wallMs] = [0, 1_000_000]
  const clock = new LeaseClock({ currentTimeMillisUnsafe: () => Math.floor(wallMs) }, monotonicMs)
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
