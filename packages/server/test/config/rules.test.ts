/** Keys that are left out follow those that are set. */
import { describe, expect, test } from "bun:test"
import { defaultStoreConfig, type StoreConfig, validateStoreConfig } from "@reefkv/core"
import {
  completeSchedulerConfig,
  defaultSchedulerConfig,
  type SchedulerConfig,
  validateSchedulerConfig
} from "@reefkv/scheduler"
import { Effect } from "effect"
import { decodeAndAdjust, keyName, type Table } from "../../src/config/decode.ts"
import { schedulerKeys } from "../../src/config/schedulerKeys.ts"
import { storeKeys } from "../../src/config/storeKeys.ts"

/** Without a unit, max-merge-region-size is in MiB. */
const unitOf = (key: string) => (key.endsWith("Ms") ? "ms" : key === "maxMergeRegionBytes" ? "B" : "")
const decode = (table: Table, section: string, values: object) => {
  const flags = Object.fromEntries(
    Object.entries(values).map(([key, value]) => [keyName(section, key), `${value}${unitOf(key)}`])
  )
  return Effect.runSync(decodeAndAdjust({ [section]: table[section]! }, { flags }))
}
const store = (values: object) => decode(storeKeys, "raftstore", values).values.raftstore as never as StoreConfig
const scheduler = (values: object) =>
  decode(schedulerKeys, "schedule", values).values.schedule as never as SchedulerConfig
const changed = (config: object, defaults: object) =>
  Object.fromEntries(Object.entries(config).filter(([key, value]) => String(value) !== String(defaults[key as never])))
const mib = 1024 * 1024

/** Below these no value of another key can help. */
const least: Record<string, number> = { electionTicks: 2, raftEntryMaxBytes: 8, leaderOperatorTimeoutMs: 2 }
const most: Record<string, number> = { tsoSaveIntervalMs: 60_000, idReserveStep: 1_000_000 }
const around = (key: string, value: number) =>
  [0, 0.001, 0.1, 0.5, 0.9, 1.1, 2, 10, 1_000].map((factor) =>
    Math.min(most[key] ?? Number.POSITIVE_INFINITY, Math.max(least[key] ?? 1, Math.round(value * factor)))
  )

describe.each([
  ["store", store, defaultStoreConfig, validateStoreConfig],
  ["scheduler", scheduler, defaultSchedulerConfig, validateSchedulerConfig]
])("%s", (_, configOf, defaults, validate) => {
  const counts = Object.entries(defaults).filter(([key, value]) => typeof value === "number" && !key.endsWith("Ratio"))

  test("each key alone can be smaller and larger, and others change only if their defaults would be refused", () => {
    for (const [key, usual] of counts) {
      for (const value of around(key, usual)) {
        const config = configOf({ [key]: value })
        expect([key, config[key as never] as unknown, validate(config as never)]).toEqual([key, value, []])
        // A life time that is set applies also to a cluster of an earlier release.
        const plain = { ...defaults, [key]: value, ...(key === "gcLifeTimeMs" && { gcMode: "on" }) }
        if (validate(plain as never).length === 0) expect(config).toEqual(plain)
      }
    }
  })
})

test.each([
  [{ leaseMs: 1_300 }, { electionTicks: 15 }],
  [{ electionTicks: 2 }, { heartbeatTicks: 1, leaseMs: 88 }],
  [{ raftTickMs: 10 }, { leaseMs: 80 }],
  [{ raftTickMs: 50, leaseMs: 700 }, { electionTicks: 16 }],
  [{ heartbeatTicks: 12 }, { electionTicks: 60 }],
  [{ regionMaxBytes: 12 * mib }, { regionSplitBytes: 8 * mib }],
  [{ regionSplitKeys: 2_000_000 }, { regionMaxKeys: 3_000_000 }],
  [{ raftEntryMaxBytes: mib }, { valueMaxBytes: 780_288 }],
  [{ raftEntryMaxBytes: mib, valueMaxBytes: mib - 1_025 }, { keyMaxBytes: 1_024 }],
  [{ valueMaxBytes: 12 * mib }, { raftEntryMaxBytes: 16 * mib + 8_193 }]
])("a store with %j has %j", (given, followed) => {
  expect(changed(store(given), defaultStoreConfig)).toEqual({ ...given, ...followed })
})

test("keys that are set and contradict each other are refused", () => {
  for (const given of [
    { leaseMs: 1_300, electionTicks: 10 },
    { heartbeatTicks: 10, electionTicks: 10 },
    { regionMaxBytes: mib, regionSplitBytes: 2 * mib },
    { raftEntryMaxBytes: mib, valueMaxBytes: mib }
  ]) {
    expect(store(given)).toMatchObject(given)
    expect(validateStoreConfig(store(given))).toHaveLength(1)
  }
  expect(validateSchedulerConfig(scheduler({ storeDisconnectedMs: 9_000, maxStoreDownMs: 8_000 }))).toHaveLength(1)
})

test("what the first release accepted is accepted: pairs of its Raft timings, and steps without a limit", () => {
  const first = { raftTickMs: 100, heartbeatTicks: 3, electionTicks: 15, leaseMs: 1_300 }
  const choices = Object.entries(first).flatMap(([key, value]) =>
    [0.5, 0.95, 1, 1.07, 4].map((factor) => ({ [key]: Math.ceil(value * factor) }))
  )
  const accepted = choices
    .flatMap((one) => choices.map((other) => ({ ...one, ...other })))
    .filter((given) => validateStoreConfig({ ...defaultStoreConfig, ...first, ...given }).length === 0)
  expect(accepted.length).toBeGreaterThan(100)
  for (const given of accepted) expect([given, validateStoreConfig(store(given))]).toEqual([given, []])

  const { adjustments, values } = decode(schedulerKeys, "schedule", { tsoSaveIntervalMs: 300_000 })
  expect(validateSchedulerConfig(values.schedule as never)).toEqual([])
  expect(adjustments).toEqual([
    { isWarning: true, text: "schedule.tso-save-interval is 60000ms, the highest value that is allowed" }
  ])
})

test("each key that follows is named for the log", () => {
  expect(decode(storeKeys, "raftstore", { leaseMs: 1_300 }).adjustments).toEqual([
    {
      isWarning: false,
      text: "raftstore.election-ticks is 15, adjusted from its default to be compatible with the configured settings"
    }
  ])
})

test("the values of a scheduler's file follow a change at run time", () => {
  const file = scheduler({ maxStoreDownMs: 120_000 })
  expect(completeSchedulerConfig({ maxStoreDownMs: 60_000 }, file)).toEqual({
    ...defaultSchedulerConfig,
    storeUnhealthyMs: 60_000,
    maxStoreDownMs: 60_000
  })
})
