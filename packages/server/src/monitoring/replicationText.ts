/** The progress of a growth or a repair in words, for `ctl status`, the dashboard and an application's events. */
import type { Replication } from "@reefkv/scheduler"
import { counted, shortSizeText } from "@reefkv/wire"

export const replicationText = (replication: Replication): string => {
  const { completeRegions, regions, remainingBytes, replicas, singleCopyRegions } = replication
  const complete = `${completeRegions} of ${counted(regions, "region is", "regions are")} complete`
  if (completeRegions === regions) return `${complete}, with ${counted(replicas, "replica")} each.`
  const remaining = remainingBytes === 0 ? "" : `, and about ${shortSizeText(remainingBytes)} remain to be copied`
  const data = singleCopyRegions === regions ? "the data" : `the data of ${counted(singleCopyRegions, "region")}`
  return `${complete}${remaining}.${singleCopyRegions === 0 ? "" : ` Until then, ${data} has only one copy.`}`
}
