/**
 * The keys of [schedule], which can change while a scheduler runs. `ctl config` and the HTTP API accept the name and the values that a
 * key has in a file. The JSON of the HTTP API has PD's names and units, because pd-ctl and other programs read them.
 */
import { defaultSchedulerConfig, type SchedulerConfig } from "@reefkv/scheduler"
import { Option, Schema } from "effect"
import { kebab, keyPart } from "./decode.ts"
import { formatDuration, formatSize, MIB } from "./key.ts"
import { schedulerKeys } from "./schedulerKeys.ts"

type Field = keyof SchedulerConfig

/**
 * PD's section and name for each key that PD also has. In the JSON, all other keys are in the section `reefkv`, with
 * times in milliseconds.
 */
const pdNames: Partial<Record<Field, string>> = {
  maxReplicas: "replication.max-replicas",
  locationLabels: "replication.location-labels",
  isolationLevel: "replication.isolation-level",
  leaderScheduleLimit: "schedule.leader-schedule-limit",
  regionScheduleLimit: "schedule.region-schedule-limit",
  replicaScheduleLimit: "schedule.replica-schedule-limit",
  mergeScheduleLimit: "schedule.merge-schedule-limit",
  maxMergeRegionBytes: "schedule.max-merge-region-size",
  maxMergeRegionKeys: "schedule.max-merge-region-keys",
  splitMergeIntervalMs: "schedule.split-merge-interval",
  hotRegionScheduleLimit: "schedule.hot-region-schedule-limit",
  useJointConsensus: "schedule.enable-joint-consensus",
  maxStoreDownMs: "schedule.max-store-down-time",
  patrolIntervalMs: "schedule.patrol-region-interval",
  patrolBatch: "schedule.patrol-region-worker-batch",
  maxSnapshotCount: "schedule.max-snapshot-count",
  maxPendingPeerCount: "schedule.max-pending-peer-count",
  lowSpaceRatio: "schedule.low-space-ratio",
  gcLifeTimeMs: "schedule.gc-life-time",
  gcHoldMaxMs: "schedule.gc-hold-max",
  gcMode: "schedule.gc-mode",
  haltScheduling: "schedule.halt-scheduling"
}

export const runtimeSettings = (Object.keys(schedulerKeys.schedule) as ReadonlyArray<Field>).map((field) => {
  const [jsonSection = "reefkv", jsonName = kebab(field)] = pdNames[field]?.split(".") ?? []
  return { field, name: keyPart(field), jsonSection, jsonName, key: schedulerKeys.schedule[field] }
})

export type RuntimeSetting = (typeof runtimeSettings)[number]

/** Finds a setting by its name in a file or in the JSON. The name may have a section in front, as pd-ctl sends it. */
export const findSetting = (given: string): RuntimeSetting | undefined => {
  const bare = given.replace(/^(?:schedule|replication|reefkv)\./, "")
  return runtimeSettings.find(({ jsonName, name }) => bare === name || bare === jsonName)
}

/**
 * Decodes a setting from its JSON value. A string is parsed with the syntax of a configuration file. Returns undefined
 * if the value has the wrong form.
 */
export const settingFromJson = ({ field, key }: RuntimeSetting, json: unknown): unknown => {
  const usual = defaultSchedulerConfig[field]
  if (typeof json === "object") return Array.isArray(json) && Array.isArray(usual) ? json : undefined
  if (typeof json !== "number" || typeof usual !== "number") {
    return Option.getOrUndefined(Schema.decodeUnknownOption(key.schema)(String(json)))
  }
  return field.endsWith("Bytes") && json > 0 ? Math.ceil(json * MIB) : json
}

/** Encodes a value in the JSON form that every release of the scheduler accepts. Sizes are in MiB, as in PD. */
export const settingToJson = ({ field }: RuntimeSetting, value: unknown): unknown =>
  field.endsWith("Bytes") ? Number(value) / MIB : value

/** Formats a value in the syntax of a configuration file. */
export const settingText = ({ field }: RuntimeSetting, value: unknown): string => {
  if (field.endsWith("Ms")) return formatDuration(Number(value))
  return field.endsWith("Bytes") ? formatSize(Number(value)) : String(value)
}

/**
 * Rewrites a scheduler error with the names and units of the configuration file: `maxStoreDownMs (300000)` becomes
 * `max-store-down (5m)`. Any other wording passes through unchanged.
 */
export const withSettingNames = (message: string): string =>
  message
    .replace(/(?<=Ms)( \(\d+\)| must be [^;]*)/g, (part) =>
      part.replace(/[\d.]+(?=[,)]|$)/g, (ms) => formatDuration(+ms))
    )
    .replace(/\b[a-z]+[A-Z]\w*/g, (word) => (word in defaultSchedulerConfig ? keyPart(word) : word))
