/**
 * The rules for extra stores. A node is extra if it joins the cluster with a list of peers that does not include
 * itself. Such a node may be stopped for good at any time. All other stores are permanent, and keep a majority of each
 * region's voters (docs/internals/decisions/0044-extra-nodes.md).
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
 * How long the record of an extra store is kept after the store has left. The delay lets the leader of the scheduler
 * group remove the node from the group, which it can do only while the store's record exists.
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

/**
 * Returns whether a store that registers is permanent or extra. A permanent store never becomes extra, because it may
 * have joined under an earlier release in order to hold a full share of the data.
 */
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
 * True if the store is extra, and one of its replicas is moving or could move to a permanent store. A move is complete
 * only when the new replica is a full voter. If the leader of the region or of the scheduler group changes, the
 * operator ends before that, and the region still needs the extra store's vote until the next operator has run.
 *
 * While `haveAllReported` is false, the scheduler's region records may lack a replica that the store has.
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

/** True for an extra store that is stopping or sends no heartbeats, and that has no replicas left. */
export const hasLeft = (view: ClusterView, store: StoreInfo): boolean =>
  isUp(store) &&
  isAway(store.meta, store.stats, view.livenessOf(store)) &&
  regionCountOf(view.regionsOf(store.meta.id)) === 0

/** Returns the stores to check for problems: all except the extra stores that have left. */
export const presentStores = (view: ClusterView): ReadonlyArray<StoreInfo> =>
  view.stores.filter((store) => !hasLeft(view, store))
