/** Each rule of the scheduler's settings, at its bound, and the values of settings that are left out. */
import { expect, test } from "bun:test"
import { completeSchedulerConfig } from "../../src/config/completeSchedulerConfig.ts"
import {
  defaultSchedulerConfig,
  validateSchedulerConfig,
  withinReserveLimits
} from "../../src/config/SchedulerConfig.ts"

const problemsOf = (settings) => validateSchedulerConfig({ ...defaultSchedulerConfig, ...settings })
const { leaderOperatorTimeoutMs, maxStoreDownMs, scheduleIntervalMaxMs, storeUnhealthyMs } = defaultSchedulerConfig
const labels = (count: number) => Array.from({ length: count }, (_, i) => `label${i}`)

test.each([
  ["patrolBatch", 1, 0],
  ["patrolBatch", 2, 1.5],
  ["mergeScheduleLimit", 0, -1],
  ["mergeScheduleLimit", 1, 0.5],
  ["lowSpaceRatio", 0, -0.1],
  ["lowSpaceRatio", 1, 1.1],
  ["tsoSaveIntervalMs", 60_000, 60_001],
  ["idReserveStep", 1_000_000, 1_000_001],
  ["evictLeaderStores", [1], [0]],
  ["gcMode", "off", "never"],
  ["scheduleIntervalMinMs", scheduleIntervalMaxMs, scheduleIntervalMaxMs + 1],
  ["storeDisconnectedMs", storeUnhealthyMs, storeUnhealthyMs + 1],
  ["storeUnhealthyMs", maxStoreDownMs, maxStoreDownMs + 1],
  ["operatorResendMs", leaderOperatorTimeoutMs - 1, leaderOperatorTimeoutMs],
  ["locationLabels", labels(6), labels(7)],
  ["locationLabels", ["zone", "host"], ["zone", "Zone"]],
  ["locationLabels", ["a-b"], ["a b"]],
  ["isolationLevel", "", "zone"]
])("%s accepts %j and refuses %j", (name, valid, invalid) => {
  expect(problemsOf({ [name]: valid })).toEqual([])
  expect(problemsOf({ [name]: invalid })).toEqual([expect.stringContaining(name)])
})

test.each([
  [{ maxStoreDownMs: 5 }, { storeDisconnectedMs: 5, storeUnhealthyMs: 5 }],
  [{ storeDisconnectedMs: 1e9 }, { storeUnhealthyMs: 1e9, maxStoreDownMs: 1e9 }],
  [{ scheduleIntervalMinMs: 1e9 }, { scheduleIntervalMaxMs: 1e9 }],
  [{ leaderOperatorTimeoutMs: 52 }, { operatorResendMs: 10 }],
  [{ leaderOperatorTimeoutMs: 2 }, { operatorResendMs: 1 }],
  [{ operatorResendMs: leaderOperatorTimeoutMs }, { leaderOperatorTimeoutMs: 5 * leaderOperatorTimeoutMs }],
  [{ operatorResendMs: 9, leaderOperatorTimeoutMs: 8 }, {}],
  [{ gcLifeTimeMs: 60_000 }, { gcMode: "on" }],
  [{ gcLifeTimeMs: 60_000, gcMode: "default" }, {}]
])("the settings %j keep their values, and change only %j", (given, following) => {
  expect(completeSchedulerConfig(given)).toEqual({ ...defaultSchedulerConfig, ...given, ...following })
})

test("a life time does not start a garbage collection that was turned off", () => {
  const base = { ...defaultSchedulerConfig, gcMode: "off" } as const
  expect(completeSchedulerConfig({ gcLifeTimeMs: 60_000 }, base).gcMode).toBe("off")
})

test("a stored step above its limit is lowered", () => {
  const stored = { tsoSaveIntervalMs: 1e9, idReserveStep: 7 }
  expect(withinReserveLimits(stored)).toEqual({ tsoSaveIntervalMs: 60_000, idReserveStep: 7 })
})
