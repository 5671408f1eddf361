/** A store postpones its consistency checks while it is short of CPU time after a restart or a failure. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { isRecovering } from "../../../src/raftstore/command/isRecovering.ts"
import { defaultStoreConfig } from "../../../src/raftstore/contract/StoreConfig.ts"
import { Health } from "../../../src/raftstore/health/Health.ts"
import { Neighbours } from "../../../src/raftstore/state/Neighbours.ts"
import { runTest } from "../support/run.ts"
import { startThreeStores } from "../support/threeStores.ts"

test.each([
  [49, 24, false],
  [50, 7, false],
  [50, 8, true]
])("timers that are %d ms late at %d of 24 ticks count as busy: %p", (lateMs, count, isBusy) => {
  const health = new Health(defaultStoreConfig)
  for (let tick = 0, nowMs = 0; tick <= 24; tick++) {
    nowMs += defaultStoreConfig.raftTickMs + (tick <= count ? lateMs : 0)
    health.onTimer(nowMs, false)
  }
  expect(health.isBusy).toBe(isBusy)
})

test.each([
  ["has just started", 119_000, 0, true],
  ["started two minutes ago", 120_000, 0, false],
  ["has just fallen silent", 900_000, 1_100, true],
  ["has missed a few probes", 900_000, 1_000, false],
  ["fell silent two minutes ago", 900_000, 120_000, false]
])("a busy store recovers while a neighbour %s", (_, runsMs, silentMs, expected) => {
  const neighbours = { runOf: (id) => (id === 2 ? { sinceMs: -runsMs, heardMs: -silentMs } : undefined) }
  const store = { config: defaultStoreConfig, isShortOfCpu: true, neighbours, nowMs: 0 }
  const peerOn = (...storeIds) => ({ region: { peers: storeIds.map((storeId) => ({ storeId })) } })
  expect([isRecovering(store, peerOn(1, 2)), isRecovering(store, peerOn(1, 3))]).toEqual([expected, false])
})

test("a neighbour that restarts within two minutes of its last start postpones nothing", () => {
  const neighbours = new Neighbours()
  neighbours.onRegions(new Set([2]), 0)
  const afterStartAt = (nowMs: number) => {
    neighbours.onProbe(2, { hashMethod: 1, runId: nowMs + 1 }, nowMs)
    const store = { config: defaultStoreConfig, isShortOfCpu: true, neighbours, nowMs }
    return isRecovering(store, { region: { peers: [{ storeId: 2 }] } })
  }
  expect([0, 119_000, 239_000].map(afterStartAt)).toEqual([true, false, true])
})

test("a new cluster checks its region only when the leader has time for it", () =>
  runTest(
    Effect.gen(function* () {
      const config = { consistencyCheckIntervalMs: 200 }
      const { a } = yield* startThreeStores({ config })
      let isBusy = true
      Object.defineProperty(a.state.health, "isBusy", { get: () => isBusy })
      yield* a.forMs(500)
      const before = a.state.counters.regionsHashed
      yield* a.write("k")
      yield* a.forMs(2_000)
      expect(a.state.counters.regionsHashed).toBe(before)
      isBusy = false
      yield* a.forMs(2_000)
      expect(a.state.counters.regionsHashed).toBe(before + 1)
    })
  ))
