/**
 * Balances the number of leaders per store. A leader is transferred only if its old store still has at least as many
 * leaders as the new one afterwards. Otherwise the next run would transfer it back.
 */
import type { ClusterView } from "../cluster/ClusterView.ts"
import { isHealthy, whyNotLeaderOf, whyNotLeaderTarget } from "../cluster/filters.ts"
import { isHot } from "../cluster/load.ts"
import { isOffline, isUp, type StoreInfo } from "../cluster/StoreInfo.ts"
import { busyPauseMs } from "../health/Verdict.ts"
import { type Decision, nothing, Priority } from "../operators/Operator.ts"
import { planTransfer } from "../operators/plans.ts"
import { keepsLoadEven } from "./hotRegion.ts"

/** The maximum number of regions of one source store that a run considers. */
const triesMax = 32

/**
 * True if the target store is too busy to receive a leader, judged by the delay of its timers. A leader transfer
 * restarts the region's change feeds, which adds work. A busy target is therefore accepted only if the source is at
 * least twice as busy.
 */
const isAsBusy = (targetPauseMs: number, { stats }: StoreInfo): boolean =>
  targetPauseMs >= busyPauseMs && 2 * targetPauseMs > (stats?.health?.pauseMs ?? 0)

/**
 * Returns the difference in leader count between two stores at which a leader is transferred. It is at least two, and
 * grows with the mean number of leaders per store.
 */
export const leaderThreshold = (view: ClusterView, stores: ReadonlyArray<StoreInfo>): number => {
  const total = stores.reduce((sum, store) => sum + view.leaderCount(store.meta.id), 0)
  return Math.max(2, Math.ceil((total / stores.length) * view.config.leaderToleranceRatio) + 1)
}

export const balanceLeader = (view: ClusterView): Decision => {
  if (view.runningCount("leader") >= view.config.leaderScheduleLimit) return nothing("leader-schedule-limit is reached")
  const stores = view.stores.filter((store) => isUp(store) || isOffline(store))
  const targets = stores.filter(
    ({ meta }) => whyNotLeaderTarget(view, meta.id) === undefined && !view.isSuspected(meta.id)
  )
  if (targets.length === 0) return nothing("no store may take a leader")
  const threshold = leaderThreshold(view, stores)
  const sources = [...stores].sort((a, b) => view.leaderCount(b.meta.id) - view.leaderCount(a.meta.id))
  targets.sort((a, b) => view.leaderCount(a.meta.id) - view.leaderCount(b.meta.id))

  let reason = "leaders are even"
  for (const source of sources) {
    const sourceId = source.meta.id
    const least = view.leaderCount(targets[0]!.meta.id)
    if (view.leaderCount(sourceId) - least < threshold) break
    const takers = targets.filter(({ meta }) => view.leaderCount(sourceId) - view.leaderCount(meta.id) >= threshold)
    const candidates = takers.filter(({ meta }) => !isAsBusy(view.recoveryPauseMs(meta.id), source))
    if (candidates.length === 0) {
      reason = `the stores that lead fewer regions than store ${sourceId} are busy`
      continue
    }
    const { leaders } = view.regionsOf(sourceId)
    const first = view.random(Math.max(1, leaders.size))
    for (let tried = 0; tried < Math.min(triesMax, leaders.size); tried++) {
      const region = view.region(leaders.at((first + tried) % leaders.size)!)
      if (region === undefined || view.hasOperator(region.meta.id)) continue
      if (!isHealthy(region)) {
        reason = `region ${region.meta.id} has pending or down replicas`
        continue
      }
      const target = candidates.find(
        (candidate) =>
          whyNotLeaderOf(view, region, candidate.meta.id) === undefined &&
          keepsLoadEven(view, region, "leader", sourceId, candidate.meta.id)
      )
      if (target === undefined) {
        reason = `no store that leads fewer regions than store ${sourceId} holds a voter of region ${region.meta.id}${isHot(region, view.config) ? " and has less load" : ""}`
        continue
      }
      return planTransfer(region, target.meta.id, { desc: "balance-leader", kind: "leader", priority: Priority.low })
    }
  }
  return nothing(reason)
}
