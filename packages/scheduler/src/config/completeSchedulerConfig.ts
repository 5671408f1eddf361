/**
 * Fills in the settings that are omitted. An omitted setting takes its value from `base`. If that value and the given
 * settings together would break a rule of `validateSchedulerConfig`, the omitted setting is adjusted to fit. Given
 * values never change, so given values that contradict each other are still refused.
 */
import { defaultSchedulerConfig, type SchedulerConfig } from "./SchedulerConfig.ts"

/** Each row lists settings whose values must be in ascending order. Equal values are allowed. */
const rising = [
  ["storeDisconnectedMs", "storeUnhealthyMs", "maxStoreDownMs"],
  ["scheduleIntervalMinMs", "scheduleIntervalMaxMs"]
] as const

const resendsPerTimeout = 5

export const completeSchedulerConfig = (
  given: Partial<SchedulerConfig>,
  base: SchedulerConfig = defaultSchedulerConfig
): SchedulerConfig => {
  const config = { ...base, ...given }
  for (const names of rising) {
    for (const [at, name] of names.entries()) {
      if (given[name] !== undefined) continue
      const least = Math.max(...names.slice(0, at).map((earlier) => given[earlier] ?? 0))
      const most = Math.min(...names.slice(at + 1).map((later) => given[later] ?? Number.POSITIVE_INFINITY))
      config[name] = Math.max(least, Math.min(config[name], Math.max(1, most)))
    }
  }
  if (config.operatorResendMs >= config.leaderOperatorTimeoutMs) {
    const { leaderOperatorTimeoutMs: timeoutMs, operatorResendMs: resendMs } = given
    if (resendMs === undefined && timeoutMs !== undefined) {
      config.operatorResendMs = Math.max(1, Math.floor(timeoutMs / resendsPerTimeout))
    } else if (resendMs !== undefined && timeoutMs === undefined) {
      config.leaderOperatorTimeoutMs = resendMs * resendsPerTimeout
    }
  }
  // Setting the GC life time turns automatic GC on. An administrator who sets it wants it to apply, even in a cluster
  // that an earlier release created.
  if (given.gcLifeTimeMs !== undefined && given.gcMode === undefined && config.gcMode === "default")
    config.gcMode = "on"
  return config
}
