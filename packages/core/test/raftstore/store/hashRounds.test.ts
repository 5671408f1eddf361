/** How long the leader of a consistency check waits for stores that have become silent. */
import { expect, test } from "bun:test"
import { driveRounds } from "../../../src/raftstore/command/consistency/rounds.ts"
import { ConsistencyChecks } from "../../../src/raftstore/state/ConsistencyChecks.ts"
import { HashRound } from "../../../src/raftstore/state/HashRound.ts"
import { hashMethod } from "../../../src/raftstore/workers/hashRegion.ts"
import { bytes, regionOf } from "../support/values.ts"

const config = { electionTicks: 10, raftTickMs: 100 }
const region = { ...regionOf(7, "", ""), peers: [1, 2, 3].map((id) => ({ id, storeId: id, role: 0 })) }

/**
 * Returns the time at which the round ends. The other stores have been silent since its start, and `reporters` have
 * sent the same hash.
 */
const endMsOf = ({ isPeriodic = false, method = hashMethod, reporters = [1] }) => {
  const round = new HashRound(region, 9, isPeriodic, 0)
  for (const id of reporters) round.add(id, bytes("hash"))
  if (round.majority !== undefined) round.verdict = "applied"
  const store = {
    storeId: 1,
    config,
    checks: new ConsistencyChecks(),
    counters: { consistencyChecks: 0, consistencyChecksIncomplete: 0 },
    peers: new Map([[7, { id: 1, regionId: 7, region, isLeader: true, isInitialized: true }]]),
    neighbours: { runOf: () => ({ id: 1n, hashMethod: method, sinceMs: 0, heardMs: 0 }) },
    incoming: { replacesData: () => false },
    send() {},
    tick: 0,
    nowMs: 0
  }
  store.checks.rounds.set(7, round)
  while (store.checks.rounds.size > 0 && store.nowMs < 200_000) {
    store.nowMs = ++store.tick * config.raftTickMs
    driveRounds(store)
  }
  expect(store.counters.consistencyChecksIncomplete).toBe(1)
  return store.nowMs
}

test("an operator's check without a majority waits for a paused store as long as ctl does", () => {
  expect(endMsOf({})).toBe(120_000)
})

test("a periodic check, and one that has a majority, wait only until the store's announcement has expired", () => {
  expect(endMsOf({ isPeriodic: true })).toBe(2_100)
  expect(endMsOf({ reporters: [1, 2] })).toBe(2_100)
})

test("a check waits only one election timeout for a store that has announced no hashes", () => {
  expect(endMsOf({ method: 0 })).toBe(1_100)
})
