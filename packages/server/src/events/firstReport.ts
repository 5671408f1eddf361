/** Each replica of a region reports a split, a merge or a change of its members. People want to read it once. */
import type { ProcessEvent } from "./ProcessEvent.ts"

/** The last changes that were reported. A replica that is further behind is reported again. */
const changesMax = 4_096

/** The same for all reports of one change; undefined for events that only one process has. */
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
