/** Moves replicas off a store that is low on space, to stores that have room (cluster/space.ts). A part of `balance-region`. */
import type { ClusterView } from "../cluster/ClusterView.ts"
import { findTargetHindrance, targetsAsFarApart, whyNotLeaderOf } from "../cluster/filters.ts"
import type { RegionInfo } from "../cluster/RegionInfo.ts"
import { regionCountOf } from "../cluster/Regions.ts"
import { isDiskFull, isOffline, isUp, type StoreInfo } from "../cluster/StoreInfo.ts"
import { canRelieve, needsSpace, type Relief } from "../cluster/space.ts"
import { halted } from "../cluster/wanted.ts"
import { type Decision, hindered, nothing, Priority } from "../operators/Operator.ts"
import { planReplace } from "../operators/plans.ts"
import { sampleRegions, whyNotMovable } from "./movable.ts"

export const freeSpaceDesc = "free-space"

/**
 * Returns what the balancer does to free space on the store, or why it cannot, for the cluster status. `view` must come
 * from `withoutRandomness`.
 */
export const reliefOf = (view: ClusterView, store: StoreInfo): Relief => {
  const { config } = view
  if (regionCountOf(view.regionsOf(store.meta.id)) === 0) return "no-replicas"
  if (config.haltScheduling) return halted
  // The checkers empty a store that is being removed.
  if (isOffline(store)) return "moving"
  if (!needsSpace(view, store)) return "settling"
  const decision = freeSpace(view, store)
  if (decision._tag === "Nothing" && decision.obstacles?.includes("queue") !== true) {
    return { reason: decision.reason, obstacles: decision.obstacles ?? [] }
  }
  if (!config.schedulers.includes("balance-region"))
    return { reason: "balance-region is paused", obstacles: ["paused"] }
  return config.regionScheduleLimit === 0
    ? { reason: "region-schedule-limit is 0", obstacles: ["region-limit"] }
    : "moving"
}

const canEvict = (view: ClusterView, region: RegionInfo): boolean =>
  view.config.leaderScheduleLimit > 0 &&
  region.meta.peers.some(({ storeId }) => whyNotLeaderOf(view, region, storeId) === undefined)

/**
 * Plans to move one replica off `source`. If no move is possible, the result lists the obstacles that keep the replicas
 * on the store. The result for a store without replicas lists no obstacles.
 */
export const freeSpace = (view: ClusterView, source: StoreInfo): Decision => {
  const storeId = source.meta.id
  const { followers, leaders, learners } = view.regionsOf(storeId)
  let unmovable: Decision | undefined
  let unplaced: Decision | undefined
  for (const set of [learners, followers, leaders]) {
    for (const region of sampleRegions(view, set)) {
      const { id } = region.meta
      const refusal = whyNotMovable(view, region, source, true)
      if (refusal !== undefined) {
        const obstacle = view.hasOperator(id)
          ? "queue"
          : view.stores.filter(isUp).length > region.meta.peers.length
            ? "unwell"
            : "no-store"
        unmovable = hindered({ reason: `region ${id} ${refusal}`, obstacles: [obstacle] })
        continue
      }
      // Let the leader be evicted before the replica moves. The region accepts no writes while a store with a full disk
      // leads it, and no eviction can start while a move is running.
      if (set === leaders && isDiskFull(source) && canEvict(view, region)) {
        unmovable = hindered({ reason: `the leader of region ${id} moves first`, obstacles: ["queue"] })
        continue
      }
      const target = targetsAsFarApart(view, region, storeId).find((one) => canRelieve(view, source, one, region))
      const decision =
        target === undefined
          ? hindered(
              findTargetHindrance(view, region, storeId, {
                staysApart: true,
                hasRoom: (one, peakRatio) => canRelieve(view, source, one, region, peakRatio)
              }),
              `no store can take region ${id} from store ${storeId}`
            )
          : planReplace(view, region, storeId, target.meta.id, {
              desc: freeSpaceDesc,
              kind: "region",
              priority: Priority.normal
            })
      if (decision._tag === "Plan") return decision
      unplaced = decision
    }
  }
  return unplaced ?? unmovable ?? nothing(`store ${storeId} has no replicas`)
}
