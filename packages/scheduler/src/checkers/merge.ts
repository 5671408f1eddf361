/**
 * Merges a small region with little load into a neighbour. Three rules keep merges and splits from alternating:
 *
 * - The merged region is no larger than the regions that a split by size makes, on any store that will hold it.
 * - The merged region has less than half the load of a hot region. A split by load needs twice the load of a hot
 *   region.
 * - Neither region was split within `splitMergeIntervalMs`. After a start, the scheduler does not know the time of the
 *   last split, so it waits for the whole interval.
 *
 * Source: PD `MergeChecker`.
 */

import { findPeer } from "@reefkv/wire"
import { abilitiesOf, isOnTikv, whyStoresCannotMerge } from "../cluster/abilities.ts"
import type { ClusterView } from "../cluster/ClusterView.ts"
import { whyNotReplicaTarget } from "../cluster/filters.ts"
import { loadOf } from "../cluster/load.ts"
import type { RegionInfo } from "../cluster/RegionInfo.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import { type Decision, nothing, Priority } from "../operators/Operator.ts"
import { planMerge } from "../operators/planMerge.ts"
import { checkRegion } from "./index.ts"
import { fitIntoOneRegion, isSmall } from "./mergeSizes.ts"

export const isMergeEnabled = (config: SchedulerConfig): boolean =>
  config.mergeScheduleLimit > 0 && config.maxMergeRegionBytes > 0 && config.maxMergeRegionKeys > 0

/** Returns why no merge may start now in the whole cluster, or undefined if merges may start. */
export const whyNotMerging = (view: ClusterView): string | undefined => {
  if (!isMergeEnabled(view.config)) return "merges are turned off"
  if (view.runningCount("merge") >= view.config.mergeScheduleLimit) return "merge-schedule-limit is reached"
  return whyStoresCannotMerge(view.stores)
}

/** The reason that `checkMerge` gives for a region that is too large to merge. This is the most common result. */
export const notSmall = "no region is small enough"

export const checkMerge = (view: ClusterView, source: RegionInfo): Decision => {
  if (!isSmall(source, view.config)) return nothing(notSmall)
  const refusal = whyNotMerging(view) ?? whyNotSettled(view, source)
  if (refusal !== undefined) return nothing(refusal)
  const targets = view
    .neighboursOf(source)
    .toSorted(
      (a, b) => newStores(source, a).length - newStores(source, b).length || a.approximateBytes - b.approximateBytes
    )
  let decision = nothing(`region ${source.meta.id} has no neighbour`)
  for (const target of targets) {
    const unfit = whyNotTogether(view, source, target) ?? whyNotSettled(view, target)
    if (unfit !== undefined) decision = nothing(unfit)
    else decision = planMerge(view, source, target, { desc: "merge-region", kind: "merge", priority: Priority.low })
    if (decision._tag === "Plan") break
  }
  return decision
}

const whyNotSettled = (view: ClusterView, region: RegionInfo): string | undefined => {
  const { id } = region.meta
  if (view.nowMs - region.splitMs < view.config.splitMergeIntervalMs) {
    return `region ${id} waits for split-merge-interval, after a split or the scheduler's start`
  }
  if (region.loadSeconds === 0) return `region ${id} has not reported its load`
  // TiKV reports 0 until it has measured a region, and 1 for an empty one.
  if (region.approximateBytes === 0 && isOnTikv(view, region.meta)) return `region ${id} has not reported its size`
  return checkRegion(view, region)._tag === "Plan" ? `the replicas of region ${id} must be changed first` : undefined
}

/** The stores that would receive a replica of the source. */
const newStores = (source: RegionInfo, target: RegionInfo): ReadonlyArray<number> =>
  target.meta.peers.map(({ storeId }) => storeId).filter((storeId) => findPeer(source.meta, storeId) === undefined)

const whyNotTogether = (view: ClusterView, source: RegionInfo, target: RegionInfo): string | undefined => {
  const both = `regions ${source.meta.id} and ${target.meta.id}`
  if (loadOf(source) + loadOf(target) >= view.config.hotRegionKeyRate / 2) return `${both} have too much traffic`
  for (const { storeId } of target.meta.peers) {
    const store = view.store(storeId)
    const limits = store && abilitiesOf(store)
    if (store === undefined || limits === undefined) return `store ${storeId} has not reported the size of its regions`
    if (!fitIntoOneRegion(source, target, limits)) return `${both} are too large for one region`
    const unable = findPeer(source.meta, storeId) === undefined ? whyNotReplicaTarget(view, store) : undefined
    if (unable !== undefined) return `store ${storeId} ${unable}`
  }
  return undefined
}
