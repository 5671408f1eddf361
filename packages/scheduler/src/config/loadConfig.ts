/** The configuration at a start: the defaults, the options of the process, and the changes that were stored. */
import { Effect } from "effect"
import { schedulerError } from "../common/SchedulerError.ts"
import { completeSchedulerConfig } from "./completeSchedulerConfig.ts"
import {
  defaultSchedulerConfig,
  type SchedulerConfig,
  validateSchedulerConfig,
  withinReserveLimits
} from "./SchedulerConfig.ts"

/** Returns the overrides if all are known options with values of the right type. Otherwise returns an error message. */
export const parseOverrides = (stored: unknown): Partial<SchedulerConfig> | string => {
  if (stored === undefined) return {}
  if (typeof stored !== "object" || stored === null) return "it is not an object"
  const defaults: Readonly<Record<string, unknown>> = { ...defaultSchedulerConfig }
  const overrides: Record<string, unknown> = {}
  for (const [name, value] of Object.entries(stored)) {
    const like = defaults[name]
    if (like === undefined) return `unknown option ${name}`
    if (typeof like !== typeof value || Array.isArray(like) !== Array.isArray(value))
      return `${name} has the wrong type`
    overrides[name] = value
  }
  return overrides
}

export const loadConfig = Effect.fnUntraced(function* (given: Partial<SchedulerConfig> | undefined, stored: unknown) {
  const parsed = parseOverrides(stored)
  if (typeof parsed === "string")
    return yield* schedulerError("refused", `cannot use the stored configuration: ${parsed}`)
  const base = completeSchedulerConfig(given ?? {})
  const overrides = withinReserveLimits(parsed)
  const config = completeSchedulerConfig(overrides, base)
  const broken = validateSchedulerConfig(config)
  if (broken.length > 0) return yield* schedulerError("refused", `bad configuration: ${broken.join("; ")}`)
  return { base, overrides, config }
})
