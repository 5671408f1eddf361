/**
 * Balances the sum of region sizes per store. An empty region counts as 1 MiB, so that few and small regions are spread
 * too. A replica moves away from the fullest store: first one that still waits for its snapshot, then a follower, then
 * a leader. It moves only if its old store still holds at least as much as the new one afterwards.
 *
 * Stores that are low on space take priority over these rules (freeSpace.ts).
 */
import type { ClusterView } from "../cluster/ClusterView.ts"
import { moveTargets } from "../cluster/filters.ts"
import { regionScoreOf } from "../cluster/RegionInfo.ts"
import type { IdSet } from "../cluster/Regions.ts"
import { isOffline, isUp, type StoreInfo, usedRatioOf } from "../cluster/StoreInfo.ts"
import { isLowOnSpace, needsSpace } from "../cluster/space.ts"
import { marginRatio } from "../cluster/spaceFacts.ts"
import { type Decision, nothing, Priority } from "../operators/Operator.ts"
import { planReplace } from "../operators/plans.ts"
import { freeSpace } from "./freeSpace.ts"
import { keepsLoadEven } from "./hotRegion.ts"
import { sampleRegions, whyNotMovable } from "./movable.ts"

export const balanceRegion = (view: ClusterView): Decision => {
  if (view.runningCount("region") >= view.config.regionScheduleLimit) return nothing("region-schedule-limit is reached")
  const stores = view.stores.filter((store) => isUp(store) || isOffline(store))
  if (stores.length < 2) return nothing("fewer than two stores")
  const short = stores.filter((store) => needsSpace(view, store)).sort((a, b) => usedRatioOf(b) - usedRatioOf(a))
  let unrelieved: Decision | undefined
  for (const store of short) {
    const decision = freeSpace(view, store)
    if (decision._tag === "Plan") return decision
    if (decision.obstacles !== undefined) unrelieved ??= decision
  }
  const average = stores.reduce((sum, store) => sum + view.regionScore(store.meta.id), 0) / stores.length
  const tolerance = average * view.config.regionToleranceRatio
  // Among equally full stores, prefer the one with the fewest leaders: a follower moves without a leader transfer.
  const sources = [...stores].sort(
    (a, b) =>
      view.regionScore(b.meta.id) - view.regionScore(a.meta.id) ||
      view.leaderCount(a.meta.id) - view.leaderCount(b.meta.id)
  )

  let reason = "sizes are even"
  for (const source of sources) {
    const sets = view.regionsOf(source.meta.id)
    for (const [set, pendingAllowed] of [
      [sets.pending, true],
      [sets.followers, false],
      [sets.leaders, false]
    ] as const) {
      const found = pick(view, source, set, pendingAllowed, tolerance)
      if (found._tag === "Plan") return found
      if (found.reason !== "") reason = found.reason
    }
  }
  return unrelieved ?? nothing([reason, ...stores.flatMap((store) => whyHeld(view, store) ?? [])].join("; "))
}

/**
 * Returns why the store receives no replicas for now, if the cause is its recent history. `ctl schedulers` shows the
 * text, to explain why an empty store with free disk space stays empty.
 */
const whyHeld = (view: ClusterView, store: StoreInfo): string | undefined => {
  const { id } = store.meta
  if (view.isUnreliable(id)) return `store ${id} is not refilled yet, because it was silent repeatedly`
  if (isLowOnSpace(store, view.config.lowSpaceRatio)) return undefined
  const peak = view.recentPeakOf(store)
  return peak > Math.max(usedRatioOf(store), view.config.lowSpaceRatio - marginRatio)
    ? `store ${id} is not refilled yet, because its disk was ${Math.floor(peak * 100)} % full recently`
    : undefined
}

const pick = (
  view: ClusterView,
  source: StoreInfo,
  set: IdSet,
  pendingAllowed: boolean,
  tolerance: number
): Decision => {
  let reason = ""
  for (const region of sampleRegions(view, set)) {
    const refusal = whyNotMovable(view, region, source, pendingAllowed)
    if (refusal !== undefined) {
      reason = `region ${region.meta.id} ${refusal}`
      continue
    }
    const need = Math.max(2 * regionScoreOf(region), tolerance)
    const target = moveTargets(view, region, source.meta.id).find(
      (candidate) =>
        view.regionScore(source.meta.id) - view.regionScore(candidate.meta.id) >= need &&
        keepsLoadEven(view, region, "replica", source.meta.id, candidate.meta.id)
    )
    if (target === undefined) {
      reason = `no store is emptier than store ${source.meta.id} by twice the size of region ${region.meta.id}`
      continue
    }
    return planReplace(view, region, source.meta.id, target.meta.id, {
      desc: "balance-region",
      kind: "region",
      priority: Priority.low
    })
  }
  return nothing(reason)
}
