/**
 * Spreads the load of hot regions (cluster/load.ts) over the stores. Load moves only from a store that is short of CPU
 * time to a store with spare CPU time (cluster/cpu.ts). The balancer plans the first of these actions that is possible:
 *
 * 1. Transfer a hot leader to a store with less load. If that store has no replica, move the replica too.
 * 2. Split a hot region if its store has more than its share of the load and the region is too hot for any other store.
 *    The region's leader reports the key that divides the traffic, unless the traffic is on a single key.
 * 3. Move a follower of a region with many writes to a store that has fewer writes.
 *
 * The load does not oscillate: after a move the target has clearly less load than the source had, so moving back would
 * be no improvement. The other balancers move a hot region only if that does not make the load less even
 * (`keepsLoadEven`). After an operator of this balancer has ended, its region is not moved again for `restMs`.
 */
import { keyInRange, pdpb, type StoreId } from "@reefkv/wire"
import type { ClusterView } from "../cluster/ClusterView.ts"
import { hasRoomFor, needsRelief } from "../cluster/cpu.ts"
import { isHealthy, moveTargets, whyNotAllAlive, whyNotLeaderOf, whyNotLeaderTarget } from "../cluster/filters.ts"
import { isHot, loadOf } from "../cluster/load.ts"
import { isInJoint, isVoter, type RegionInfo } from "../cluster/RegionInfo.ts"
import { type Decision, nothing, Priority, planFor } from "../operators/Operator.ts"
import { type PlanWords, planReplace, planTransfer } from "../operators/plans.ts"

export const hotRegionName = "balance-hot-region"

/**
 * After a move, the target's load is at most this share of the source's load before the move. The margin allows for
 * noise.
 */
const improvement = 0.8
/** A store with more than this multiple of the mean load has more than its share. */
const shareMax = 1.25
/** A region is split only at this multiple of the load of a hot region, so that both parts are still hot. */
const splitLoadFactor = 2
/**
 * A region with less than this share of the mean load per store is not split. Splits have a cost: each further region
 * makes the batches of its stores smaller.
 */
const splitShareMin = 0.6
const restMs = 20_000
/**
 * The timeout of a split operator. It is short because the operator blocks other operators on the region, and the
 * region's leader may refuse to split.
 */
const splitTimeoutMs = 10_000
/** The maximum number of regions of one store that a run considers, the hottest first. */
const triesMax = 32

const words = (desc: string): PlanWords => ({ desc, kind: "hot", priority: Priority.low })

/**
 * Returns false if the region is hot and moving its leader or its replica from `from` to `to` would make the load less
 * even. The other balancers call this before they plan a move.
 */
export const keepsLoadEven = (
  view: ClusterView,
  region: RegionInfo,
  what: "leader" | "replica",
  from: StoreId,
  to: StoreId
): boolean => {
  const { config } = view
  if (!isHot(region, config) || !config.schedulers.includes(hotRegionName) || config.hotRegionScheduleLimit === 0)
    return true
  if (what === "leader") return view.leaderLoad(to) + loadOf(region) <= view.leaderLoad(from)
  // If the leader's replica moved, the leadership would go to an arbitrary other voter.
  if (region.leader?.storeId === from) return false
  return region.writeLoad < config.hotRegionKeyRate || view.writeLoad(to) + region.writeLoad <= view.writeLoad(from)
}

export const balanceHotRegion = (view: ClusterView): Decision => {
  if (view.runningCount("hot") >= view.config.hotRegionScheduleLimit)
    return nothing("hot-region-schedule-limit is reached")
  const hot = view.hotRegions()
  if (hot.length === 0) return nothing("no region is hot")
  if (!view.stores.some((store) => needsRelief(store, view.config))) return nothing("no store is short of CPU time")
  const byLeader = Map.groupBy(
    hot.filter((region) => isFree(view, region)),
    (region) => region.leader?.storeId ?? 0
  )
  const candidates = [...byLeader]
    .sort(([a], [b]) => view.leaderLoad(b) - view.leaderLoad(a))
    .flatMap(([storeId, regions]) => regions.slice(0, triesMax).map((region) => ({ storeId, region })))
  const leading = view.stores
    .map(({ meta }) => meta.id)
    .filter((storeId) => whyNotLeaderTarget(view, storeId) === undefined && !view.isSuspected(storeId))
    .sort((a, b) => view.leaderLoad(a) - view.leaderLoad(b))
  for (const rule of [transferLeader, moveLeader, split, moveFollower]) {
    for (const { region, storeId } of candidates) {
      if (rule !== split && view.sinceOperatorMs(region.meta.id, "hot") < restMs) continue
      const decision = rule(view, region, storeId, leading)
      if (decision?._tag === "Plan") return decision
    }
  }
  return nothing(
    `no move or split of the ${hot.length === 1 ? "hot region" : `${hot.length} hot regions`} makes the load more even among the stores with spare CPU time`
  )
}

const isFree = (view: ClusterView, region: RegionInfo): boolean =>
  !view.hasOperator(region.meta.id) && !region.meta.peers.some(isInJoint) && isHealthy(region)

/**
 * Tries to plan one kind of action for a hot region. `from` is the store that leads the region. `leading` lists the
 * stores that may receive leaders, ascending by load.
 */
type Rule = (
  view: ClusterView,
  region: RegionInfo,
  from: StoreId,
  leading: ReadonlyArray<StoreId>
) => Decision | undefined

/**
 * Returns the stores in `targets` that have enough spare CPU time to take load from the store `from`. Returns an empty
 * list if `from` is not short of CPU time.
 */
const relieving = (view: ClusterView, from: StoreId, targets: ReadonlyArray<StoreId>): ReadonlyArray<StoreId> => {
  const source = view.store(from)
  if (!needsRelief(source, view.config)) return []
  return targets.filter((to) => to !== from && hasRoomFor(view.store(to), source, view.config))
}

const quieter = (view: ClusterView, region: RegionInfo, from: StoreId, leading: ReadonlyArray<StoreId>) =>
  relieving(view, from, leading).filter(
    (to) => view.leaderLoad(to) + loadOf(region) <= improvement * view.leaderLoad(from)
  )

const transferLeader: Rule = (view, region, from, leading) => {
  const to = quieter(view, region, from, leading).find((storeId) => whyNotLeaderOf(view, region, storeId) === undefined)
  return to === undefined ? undefined : planTransfer(region, to, words("transfer-hot-leader"))
}

const moveLeader: Rule = (view, region, from, leading) => {
  const better = quieter(view, region, from, leading)
  if (better.length === 0 || whyNotAllAlive(view, region) !== undefined) return undefined
  const able = moveTargets(view, region, from)
  const to = better.find((storeId) => able.some(({ meta }) => meta.id === storeId))
  return to === undefined ? undefined : planReplace(view, region, from, to, words("move-hot-leader"), { leads: true })
}

const split: Rule = (view, region, from, leading) => {
  const { endKey, id, startKey } = region.meta
  const key = region.loadSplitKey
  if (key === undefined || !keyInRange(key, startKey, endKey) || Buffer.compare(key, startKey) === 0) return undefined
  if (loadOf(region) < splitLoadFactor * view.config.hotRegionKeyRate || !leading.includes(from)) return undefined
  const mean = leading.reduce((sum, storeId) => sum + view.leaderLoad(storeId), 0) / leading.length
  if (view.leaderLoad(from) <= shareMax * mean || quieter(view, region, from, leading).length > 0) return undefined
  if (loadOf(region) < splitShareMin * mean) return undefined
  if (!relieving(view, from, leading).some((to) => view.leaderLoad(to) < mean)) return undefined
  // Back off only after a split that timed out. After a successful split the region has a new range, and may be split
  // again at once.
  if (view.sinceOperatorMs(id, "hot", "timeout") < restMs) return undefined
  return planFor(region, {
    ...words("split-hot-region"),
    steps: [{ type: "split", policy: pdpb.CheckPolicy.USEKEY, keys: [key], startKey, endKey }],
    lastStepTimeoutMs: splitTimeoutMs
  })
}

const moveFollower: Rule = (view, region, leaderStoreId) => {
  if (region.writeLoad < view.config.hotRegionKeyRate || whyNotAllAlive(view, region) !== undefined) return undefined
  const followers = region.meta.peers
    .filter((peer) => isVoter(peer) && peer.storeId !== leaderStoreId)
    .sort((a, b) => view.writeLoad(b.storeId) - view.writeLoad(a.storeId))
  for (const { storeId: from } of followers) {
    const able = moveTargets(view, region, from).map(({ meta }) => meta.id)
    const [to] = relieving(view, from, able).toSorted((a, b) => view.writeLoad(a) - view.writeLoad(b))
    if (to !== undefined && view.writeLoad(to) + region.writeLoad <= improvement * view.writeLoad(from)) {
      return planReplace(view, region, from, to, words("move-hot-peer"))
    }
  }
  return undefined
}
