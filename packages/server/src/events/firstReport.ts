/**
 * Deduplicates events. Every replica of a region reports a split, a merge or a membership change, but users want to
 * read about it only once.
 */
import type { ProcessEvent } from "./ProcessEvent.ts"

/** How many recent changes are remembered. If a replica lags further behind, its report is shown as a duplicate. */
const changesMax = 4_096

/**
 * Returns a key that is equal for all replicas' reports of one change. Returns undefined for events that only one
 * process reports.
 */
export const changeOf = (event: ProcessEvent): string | undefined => {
  switch (event.type) {
    case "SplitApplied":
      return `split ${event.regionId} ${event.regions[0]?.regionEpoch?.version}`
    case "MergeCommitted":
      return `merge ${event.source.id}`
    case "MergeAborted":
    case "MergeRolledBack":
      return `merge ended ${event.regionId} ${event.version}`
    case "ConfChangeApplied":
      return `members ${event.regionId} ${event.region.regionEpoch?.confVer}`
    default:
      return undefined
  }
}

/** Returns a function that is true for the first report of a change, and for undefined. */
export const makeFirstReport = (): ((change: string | undefined) => boolean) => {
  const seen = new Set<string>()
  return (change) => {
    if (change === undefined) return true
    if (seen.has(change)) return false
    seen.add(change)
    if (seen.size > changesMax) seen.delete(seen.values().next().value ?? "")
    return true
  }
}
