/**
 * Transfers all leaders away from the stores in `evictLeaderStores`, for example before a restart or a disk
 * replacement, and from stores with a full disk. A store with a full disk refuses writes that a leader on another store
 * would accept.
 *
 * Also transfers leaders away from stores that the health check has found slow or cut off (health/Verdict.ts). Every
 * request to a region is slow while such a store leads it. These transfers therefore start in large batches, and
 * `leaderScheduleLimit` stops them only if it is 0.
 */
import type { StoreId } from "@reefkv/wire"
import type { ClusterView, OperatorKind } from "../cluster/ClusterView.ts"
import { findLeaderHindrance, whyNotLeaderOf } from "../cluster/filters.ts"
import { isVoter } from "../cluster/RegionInfo.ts"
import { isDiskFull, isTombstone, type StoreInfo } from "../cluster/StoreInfo.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import { type Decision, hindered, nothing, Priority } from "../operators/Operator.ts"
import { planTransfer } from "../operators/plans.ts"

/** The maximum number of regions of one store that a run considers. */
const triesMax = 32

/** The maximum number of concurrent leader transfers away from stores that are slow or cut off. */
const urgentTransfersMax = 256

export const storesToEvict = (config: SchedulerConfig, stores: ReadonlyArray<StoreInfo>): ReadonlyArray<StoreId> => [
  ...config.evictLeaderStores,
  ...stores.filter((store) => isDiskFull(store) && !isTombstone(store)).map(({ meta }) => meta.id)
]

export const evictLeader = (view: ClusterView): Decision =>
  evictLeadersOf(view, storesToEvict(view.config, view.stores))

export const evictLeadersOf = (view: ClusterView, evicted: ReadonlyArray<StoreId>): Decision => {
  if (evicted.length === 0) return nothing("no store to evict leaders from")
  if (view.runningCount("leader") >= view.config.leaderScheduleLimit) {
    const obstacle = view.config.leaderScheduleLimit === 0 ? "leader-limit" : "queue"
    return hindered({ reason: "leader-schedule-limit is reached", obstacles: [obstacle] })
  }
  return planEviction(view, evicted, triesMax, { desc: "evict-leader", kind: "leader" })
}

export const evictSlowStore = (view: ClusterView): Decision => {
  if (view.avoidedIds.length === 0) return nothing("no store is slow or cut off")
  if (view.config.leaderScheduleLimit === 0) return nothing("leader-schedule-limit is 0")
  if (view.runningCount("admin") >= urgentTransfersMax) return nothing(`${urgentTransfersMax} transfers are running`)
  return planEviction(view, view.avoidedIds, urgentTransfersMax + triesMax, { desc: "evict-slow-store", kind: "admin" })
}

const planEviction = (
  view: ClusterView,
  evicted: ReadonlyArray<StoreId>,
  regionsMax: number,
  purpose: { readonly desc: string; readonly kind: OperatorKind }
): Decision => {
  let idle = nothing("the stores lead no regions")
  for (const storeId of evicted) {
    const { leaders } = view.regionsOf(storeId)
    const first = view.random(Math.max(1, leaders.size))
    for (let tried = 0; tried < Math.min(regionsMax, leaders.size); tried++) {
      const region = view.region(leaders.at((first + tried) % leaders.size)!)
      if (region === undefined || view.hasOperator(region.meta.id)) continue
      const heirs = region.meta.peers
        .map((peer) => peer.storeId)
        .filter((heir) => heir !== storeId && whyNotLeaderOf(view, region, heir) === undefined)
        .sort((a, b) => view.leaderCount(a) - view.leaderCount(b))
      if (heirs[0] === undefined) {
        const others = region.meta.peers.flatMap((peer) =>
          isVoter(peer) && peer.storeId !== storeId ? [peer.storeId] : []
        )
        const { obstacles, reason: detail } = findLeaderHindrance(view, region, others)
        idle = hindered({ reason: `no other voter of region ${region.meta.id} may lead`, detail, obstacles })
        continue
      }
      return planTransfer(region, heirs[0], { ...purpose, priority: Priority.high })
    }
  }
  return idle
}
