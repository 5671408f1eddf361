import type { ReefCluster } from "./reefkv.ts"

/** For a measurement of a given number of regions: the scheduler neither merges them nor splits them by load. */
export const keepRegions = async (
  { schedulerAddress }: Pick<ReefCluster, "schedulerAddress">,
  moreSettings: Readonly<Record<string, number>> = {}
): Promise<void> => {
  const body = JSON.stringify({ "merge-schedule-limit": 0, "hot-region-schedule-limit": 0, ...moreSettings })
  const reply = await fetch(`http://${schedulerAddress}/pd/api/v1/config`, { method: "POST", body })
  const said = await reply.text()
  // An earlier release does neither, and does not know these settings.
  if (!reply.ok && !said.includes("unknown configuration item")) throw new Error(`the scheduler refuses: ${said}`)
}
