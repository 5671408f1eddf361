/** The scheduler's settings in PD's HTTP API. Their names and values come from the table of configuration keys. */

import type { SchedulerConfig } from "@reefkv/scheduler"
import { Result } from "effect"
import {
  findSetting,
  type RuntimeSetting,
  runtimeSettings,
  settingFromJson,
  settingToJson
} from "../../config/runtimeSettings.ts"
import { durationText } from "./regionJson.ts"

/** Formats a setting as PD does: durations in Go's syntax, and labels as one comma-separated string. */
const shownValue = (setting: RuntimeSetting, config: SchedulerConfig): unknown => {
  const { field, jsonSection } = setting
  if (jsonSection !== "reefkv" && field.endsWith("Ms")) return durationText(Number(config[field]))
  return field === "locationLabels" ? String(config[field]) : settingToJson(setting, config[field])
}

export const configSection = (config: SchedulerConfig, section: "schedule" | "replication" | "reefkv") =>
  Object.fromEntries(
    runtimeSettings
      .filter(({ jsonSection }) => jsonSection === section)
      .map((setting) => [setting.jsonName, shownValue(setting, config)])
  )

export const configJson = (config: SchedulerConfig, clusterVersion: string) => ({
  "cluster-version": clusterVersion,
  schedule: configSection(config, "schedule"),
  replication: configSection(config, "replication"),
  reefkv: configSection(config, "reefkv")
})

/**
 * Returns the changes in a `{"name": value}` body. This checks only names and forms. The scheduler validates the result, and applies
 * either all changes or none.
 */
export const configChangeOf = (body: unknown): Result.Result<Partial<SchedulerConfig>, string> => {
  if (typeof body !== "object" || body === null || Array.isArray(body)) {
    return Result.fail("expected a JSON object of configuration names and values")
  }
  const change: { [key: string]: unknown } = {}
  for (const [given, json] of Object.entries(body)) {
    const setting = findSetting(given)
    if (setting === undefined) return Result.fail(`unknown configuration item ${JSON.stringify(given)}`)
    const value = settingFromJson(setting, json)
    if (value === undefined) return Result.fail(`${given} must be ${setting.key.expects}, got ${JSON.stringify(json)}`)
    change[setting.field] = value
  }
  return Result.succeed(change)
}
