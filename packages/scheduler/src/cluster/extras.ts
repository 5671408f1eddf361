/**
 * An extra node is not in its own list of peers when it joins, so it may be stopped permanently at any time. The other
 * stores are permanent, and keep a majority of each region (docs/decisions/0044-extra-nodes.md).
 */
import { findPeer, metapb, type StoreId } from "@reefkv/wire"
import type { Liveness } from "../contract/SchedulerService.ts"
import type { ClusterView } from "./ClusterView.ts"
import type { Roles } from "./locations.ts"
import { regionCountOf } from "./Regions.ts"
import { votersAmong } from "./replicaCounts.ts"
import { isUp, type StoreInfo } from "./StoreInfo.ts"

const { Permanent, Sharing } = metapb.Tenure

/**
 * Long enough for the leader of the schedulers to remove the node from their group. The leader can do that only while
 * the store's record exists.
 */
export const forgetAfterMs = 30_000

export const isExtra = (store: metapb.Store): boolean => store.tenure !== Permanent

export const isExtraAt = (view: ClusterView, storeId: StoreId): boolean => {
  const store = view.store(storeId)
  return store !== undefined && isExtra(store.meta)
}

/** True for an extra store that is stopping or silent. The cluster does not wait for its return. */
export const isAway = (store: metapb.Store, stats: StoreInfo["stats"], liveness: Liveness): boolean =>
  isExtra(store) && (liveness !== "alive" || stats?.isStopping === true)

/** A permanent store never becomes an extra one: it may have joined an earlier release, to hold a full share of the data. */
export const tenureAtStart = (store: metapb.Store, before: StoreInfo | undefined): metapb.Tenure =>
  before === undefined || isExtra(before.meta) ? store.tenure : Permanent

/**
 * True if a replica on the store, in addition to the `others`, would give extra stores more than their share. A learner
 * counts too, because it may be promoted.
 */
export const exceedsShare = (view: ClusterView, others: Roles, storeId: StoreId): boolean => {
  const tenure = view.store(storeId)?.meta.tenure ?? Permanent
  if (tenure !== Sharing) return tenure !== Permanent
  const onExtras = [...others.keys()].filter((id) => isExtraAt(view, id)).length + 1
  return onExtras * 2 > votersAmong(view.config.maxReplicas)
}

/**
 * True if the store is an extra one, and one of its replicas is moving, or could move to a permanent store. A move ends only when
 * the new replica is a full voter. A change of the region's or the scheduler's leader ends the operator before that, and until
 * the next operator the region still needs the extra store's vote.
 *
 * Until `haveAllReported`, the records of the regions may lack a replica that the store has.
 */
export const canHandOver = (view: ClusterView, store: metapb.Store, haveAllReported: boolean): boolean => {
  if (!isExtra(store) || view.config.haltScheduling) return false
  const heirs = view.stores.filter(
    (one) => isUp(one) && !isExtra(one.meta) && view.livenessOf(one) === "alive" && one.stats?.isStopping !== true
  )
  if (!haveAllReported && store.tenure === Sharing && heirs.length > 0) return true
  const { followers, leaders, learners } = view.regionsOf(store.id)
  return [...leaders, ...followers, ...learners].some((id) => {
    const region = view.region(id)?.meta
    if (region === undefined) return false
    return view.hasOperator(id) || heirs.some(({ meta }) => findPeer(region, meta.id)?.role !== metapb.PeerRole.Voter)
  })
}

/** True if nothing depends on the store any more. */
export const hasLeft = (view: ClusterView, store: StoreInfo): boolean =>
  isUp(store) &&
  isAway(store.meta, store.stats, view.livenessOf(store)) &&
  regionCountOf(view.regionsOf(store.meta.id)) === 0

/** The stores whose state can be a problem. */
export const presentStores = (view: ClusterView): ReadonlyArray<StoreInfo> =>
  view.stores.filter((store) => !hasLeft(view, store))
