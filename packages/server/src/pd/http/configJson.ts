/**
 * The scheduler's configuration in PD's HTTP API. A key with the same meaning as in PD has PD's name and section. All
 * others have our names in kebab case and are in milliseconds. A change may also have the name and the form of value that the key has
 * in a file; process/test/guideSettings.test.ts keeps the two in agreement.
 */
import { defaultSchedulerConfig, type SchedulerConfig } from "@reefkv/scheduler"
import { ByteSize, Option, Result } from "effect"
import { durationText } from "./regionJson.ts"

type Key = keyof SchedulerConfig

/** From PD's name to our key and its section. Durations under PD's names are Go duration texts. */
const pdNames: { readonly [name: string]: { readonly key: Key; readonly section: "schedule" | "replication" } } = {
  "max-replicas": { key: "maxReplicas", section: "replication" },
  "location-labels": { key: "locationLabels", section: "replication" },
  "isolation-level": { key: "isolationLevel", section: "replication" },
  "leader-schedule-limit": { key: "leaderScheduleLimit", section: "schedule" },
  "region-schedule-limit": { key: "regionScheduleLimit", section: "schedule" },
  "replica-schedule-limit": { key: "replicaScheduleLimit", section: "schedule" },
  "merge-schedule-limit": { key: "mergeScheduleLimit", section: "schedule" },
  "max-merge-region-size": { key: "maxMergeRegionBytes", section: "schedule" },
  "max-merge-region-keys": { key: "maxMergeRegionKeys", section: "schedule" },
  "split-merge-interval": { key: "splitMergeIntervalMs", section: "schedule" },
  "hot-region-schedule-limit": { key: "hotRegionScheduleLimit", section: "schedule" },
  "enable-joint-consensus": { key: "useJointConsensus", section: "schedule" },
  "max-store-down-time": { key: "maxStoreDownMs", section: "schedule" },
  "patrol-region-interval": { key: "patrolIntervalMs", section: "schedule" },
  "patrol-region-worker-batch": { key: "patrolBatch", section: "schedule" },
  "max-snapshot-count": { key: "maxSnapshotCount", section: "schedule" },
  "max-pending-peer-count": { key: "maxPendingPeerCount", section: "schedule" },
  "low-space-ratio": { key: "lowSpaceRatio", section: "schedule" },
  "gc-life-time": { key: "gcLifeTimeMs", section: "schedule" },
  "gc-hold-max": { key: "gcHoldMaxMs", section: "schedule" },
  "gc-mode": { key: "gcMode", section: "schedule" },
  "halt-scheduling": { key: "haltScheduling", section: "schedule" }
}

const kebab = (key: string): string => key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
const keys = Object.keys(defaultSchedulerConfig) as ReadonlyArray<Key>
const pdKeys = new Set<Key>(Object.values(pdNames).map(({ key }) => key))
const ownNames = new Map<string, Key>(keys.filter((key) => !pdKeys.has(key)).map((key) => [kebab(key), key]))

/** In a file the unit is part of the value: `maxStoreDownMs` is `max-store-down`. */
const fileNames = new Map<string, Key>(
  keys.map((key) => [kebab(key.replace(/Ms$/, "").replace(/Bytes$/, "Size")), key])
)

const namesOfKeys = new Map<string, string>([
  ...Object.entries(pdNames).map(([name, { key }]) => [key, name] as const),
  ...[...ownNames].map(([name, key]) => [key, name] as const)
])

/** Replaces the fields in an error of the scheduler (`maxReplicas`) by the names of this API (`max-replicas`). */
export const withApiNames = (message: string): string =>
  message.replace(/\b[a-z]+[A-Z]\w*/g, (word) => namesOfKeys.get(word) ?? word)

/** PD's unit of sizes. */
const MIB = 1024 * 1024

const inPdForm = (key: Key, value: SchedulerConfig[Key]) => {
  if (key.endsWith("Ms")) return durationText(Number(value))
  if (key.endsWith("Bytes")) return Number(value) / MIB
  // PD has one text with commas.
  return key === "locationLabels" ? String(value) : value
}

const fromPdForm = (key: Key, value: unknown): unknown => {
  if (key.endsWith("Bytes") && typeof value === "number" && value > 0) return Math.ceil(value * MIB)
  if (key === "evictLeaderStores" && typeof value === "number") return [value]
  if (typeof value !== "string") return value
  if (key.endsWith("Ms")) return parseDuration(value)
  if (key.endsWith("Bytes")) return Option.getOrUndefined(Option.map(ByteSize.fromString(value), Number))
  if (!Array.isArray(defaultSchedulerConfig[key])) return value
  const items = value.split(",").flatMap((item) => item.trim() || [])
  if (key !== "evictLeaderStores") return items
  return items.every((item) => /^\d+$/.test(item)) ? items.map(Number) : undefined
}

export const configSection = (config: SchedulerConfig, section: "schedule" | "replication") =>
  Object.fromEntries(
    Object.entries(pdNames)
      .filter(([, at]) => at.section === section)
      .map(([name, { key }]) => [name, inPdForm(key, config[key])])
  )

export const configJson = (config: SchedulerConfig, clusterVersion: string) => ({
  "cluster-version": clusterVersion,
  schedule: configSection(config, "schedule"),
  replication: configSection(config, "replication"),
  reefkv: Object.fromEntries([...ownNames].map(([name, key]) => [name, config[key]]))
})

const durationUnits: { readonly [unit: string]: number } = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 }

/** Parses `2d`, `1h30m`, `10s` or `250ms` to milliseconds; undefined for other texts. */
export const parseDuration = (text: string): number | undefined => {
  if (text === "0") return 0
  if (!/^(?:\d+(?:\.\d+)? ?(?:d|h|ms|m|s) ?)+$/.test(text)) return undefined
  let ms = 0
  for (const [, number, unit] of text.matchAll(/(\d+(?:\.\d+)?) ?(d|h|ms|m|s)/g)) {
    ms += Number(number) * (durationUnits[unit ?? ""] ?? Number.NaN)
  }
  // In floating point 1.1 * 1000 is not a whole number.
  return Number(ms.toFixed(6))
}

/**
 * The changes in a `{"name": value}` body. A name may have its section in front (`schedule.max-snapshot-count`), as
 * sent by pd-ctl. This checks only names and types; the scheduler validates the result and applies either all changes
 * or none.
 */
export const configChangeOf = (body: unknown): Result.Result<Partial<SchedulerConfig>, string> => {
  if (typeof body !== "object" || body === null || Array.isArray(body)) {
    return Result.fail("expected a JSON object of configuration names and values")
  }
  const change: { [key: string]: unknown } = {}
  for (const [given, value] of Object.entries(body)) {
    const name = given.replace(/^(?:schedule|replication|reefkv)\./, "")
    const key = pdNames[name]?.key ?? ownNames.get(name) ?? fileNames.get(name)
    if (key === undefined) return Result.fail(`unknown configuration item ${JSON.stringify(given)}`)
    const expected = defaultSchedulerConfig[key]
    const converted = fromPdForm(key, value)
    const fits = Array.isArray(expected) ? Array.isArray(converted) : typeof converted === typeof expected
    if (!fits) {
      const wanted = key.endsWith("Ms")
        ? "a duration such as 30m or a number of milliseconds"
        : `a ${typeof expected}${key.endsWith("Bytes") ? " of MiB, or a size such as 512KiB" : ""}`
      return Result.fail(
        `${given} must be ${Array.isArray(expected) ? "a list" : wanted}, found ${JSON.stringify(value)}`
      )
    }
    change[key] = converted
  }
  return Result.succeed(change)
}
