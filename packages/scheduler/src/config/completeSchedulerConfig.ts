/**
 * Fills in the settings that are omitted. Each keeps its value in `base`, unless that would break a rule of
 * `validateSchedulerConfig` together with the given settings. Then it is adjusted to fit them. Given values never
 * change, so values that contradict each other are still refused.
 */
import { defaultSchedulerConfig, type SchedulerConfig } from "./SchedulerConfig.ts"

/** In each row a value must not be above a later one. */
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
  // An operator who sets the life time wants it to apply, also in a cluster of an earlier release.
  if (given.gcLifeTimeMs !== undefined && given.gcMode === undefined && config.gcMode === "default")
    config.gcMode = "on"
  return config
}
