/** A lease ends before a peer that received the leader's heartbeat can vote for another one. */
import { describe, expect, test } from "bun:test"
import { defaultStoreConfig, leaseBoundMs, validateStoreConfig } from "../../../src/raftstore/contract/StoreConfig.ts"

const problemsWith = (change: Partial<typeof defaultStoreConfig>) =>
  validateStoreConfig({ ...defaultStoreConfig, ...change })

describe("the lease ends before the vote promise of the followers", () => {
  test("the longest lease is one tick shorter than the election timeout", () => {
    const ticks = { raftTickMs: 100, electionTicks: 10 }
    expect(leaseBoundMs(ticks)).toBe(900)
    expect(problemsWith({ ...ticks, leaseMs: 900 })).toEqual([])
    expect(problemsWith({ ...ticks, leaseMs: 901 })).toEqual([
      "leaseMs (901) must be at most electionTicks - 1 ticks, 900 ms, or two leaders could serve reads"
    ])
  })
  test("the defaults are valid, also with clocks that run 3 % too fast or too slow", () => {
    expect(problemsWith({})).toEqual([])
    expect(defaultStoreConfig.leaseMs).toBeLessThanOrEqual((leaseBoundMs(defaultStoreConfig) * 0.97) / 1.03)
  })
  test("TiKV's own timings are accepted", () => {
    expect(problemsWith({ raftTickMs: 1_000, heartbeatTicks: 2, electionTicks: 10, leaseMs: 9_000 })).toEqual([])
  })
})

test("a configuration may not split at more keys than a region may have", () => {
  expect(problemsWith({ regionSplitKeys: 10, regionMaxKeys: 10 })).toEqual([])
  expect(problemsWith({ regionSplitKeys: 11, regionMaxKeys: 10 })).toEqual([
    "regionSplitKeys (11) must not exceed regionMaxKeys (10)"
  ])
})
