import { expect, test } from "bun:test"
import { faultsReport } from "../src/failover/faults/faults.ts"
import { longestPause } from "../src/failover/faults/measureFault.ts"

test("a pause can begin with the fault, and can last until its end", () => {
  expect([longestPause([700, 800], 1_000), longestPause([100, 200], 1_000), longestPause([], 1_000)]).toEqual([
    700, 800, 1_000
  ])
})

test("a rate is divided by that of the same system in the same seconds with a dead node", () => {
  const resultOf = (system, fault, early, late) => ({
    ...{ system, fault, writePauseMs: 1, watchPauseMs: 2, errors: [], status: undefined },
    writes: Array.from({ length: 20 }, (_, second) => (second < 5 ? 0 : second < 15 ? early : late))
  })
  const report = faultsReport([
    resultOf("etcd", "dead", 1, 1),
    resultOf("ReefKV", "dead", 100, 200),
    resultOf("ReefKV", "slow", 25, 150)
  ])
  expect(report).toMatch(/slow, ReefKV +1\.00 +2\.00 +25\.0 +0\.25 +150 +0\.75 +0\n/)
})
