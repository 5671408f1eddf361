/**
 * Which stores may receive replicas and leaders. Each filter returns the reason why a store may not, as the end of a
 * sentence that begins with the store's name. Checkers, schedulers, scatter and requests all use the same filters.
 */
import type { StoreId } from "@reefkv/wire"
import type { ClusterView } from "./cluster/ClusterView.ts"
import { downSecondsOf, isPending, isVoter, peerOnStore, type RegionInfo } from "./cluster/RegionInfo.ts"
import {
  isDiskFull,
  isForgottenPeer,
  isOffline,
  isTombstone,
  isUp,
  type StoreInfo,
  saysDamaged,
  snapshotsOf,
  usedRatioOf
} from "./cluster/StoreInfo.ts"

/** Why the store may receive neither replicas nor leaders; undefined if it may. */
export const whyNotAlive = (view: ClusterView, store: StoreInfo): string | undefined => {
  if (isTombstone(store)) return "is a tombstone"
  if (isOffline(store)) return "is being removed"
  const liveness = view.livenessOf(store)
  return liveness === "alive" ? undefined : `is ${liveness}`
}

/** Why the store may not receive a new replica. */
export const whyNotReplicaTarget = (view: ClusterView, store: StoreInfo): string | undefined => {
  const dead = whyNotAlive(view, store)
  if (dead !== undefined) return dead
  if (store.stats?.isBusy === true) return "is busy"
  if (store.stats?.isStopping === true) return "is stopping"
  if (snapshotsOf(store) > view.config.maxSnapshotCount) return `has ${snapshotsOf(store)} snapshots under way`
  const pending = view.pendingCount(store.meta.id)
  if (pending >= view.config.maxPendingPeerCount) return `has ${pending} pending replicas`
  if (usedRatioOf(store) > view.config.lowSpaceRatio) return "is low on space"
  return undefined
}

/** Why the store may not receive more leaders. */
export const whyNotLeaderTarget = (view: ClusterView, storeId: StoreId): string | undefined => {
  const store = view.store(storeId)
  if (store === undefined) return "is not known"
  const dead = whyNotAlive(view, store)
  if (dead !== undefined) return dead
  if (store.stats?.isBusy === true) return "is busy"
  if (store.stats?.isStopping === true) return "is stopping"
  if (isDiskFull(store)) return "has a full disk"
  if (view.config.evictLeaderStores.includes(storeId)) return "must not lead, because of evict-leader"
  return undefined
}

/** Why this region's leader may not move to the store. */
export const whyNotLeaderOf = (view: ClusterView, region: RegionInfo, storeId: StoreId): string | undefined => {
  const peer = peerOnStore(region.meta, storeId)
  if (peer === undefined || !isVoter(peer)) return "holds no voter of the region"
  if (isPending(region, peer.id)) return "has a pending replica of the region"
  if (downSecondsOf(region, peer.id) !== undefined) return "has a down replica of the region"
  const store = view.store(storeId)
  if (store !== undefined && (saysDamaged(store, region.meta.id) || isForgottenPeer(store, peer.id)))
    return "has a damaged replica of the region"
  return whyNotLeaderTarget(view, storeId)
}

/** Which stores may lead after a plan: those with a voter that is up to date, and live stores that get a new replica. */
export const mayLead =
  (view: ClusterView, region: RegionInfo) =>
  (storeId: StoreId): boolean =>
    peerOnStore(region.meta, storeId) === undefined
      ? whyNotLeaderTarget(view, storeId) === undefined
      : whyNotLeaderOf(view, region, storeId) === undefined

export const isHealthy = (region: RegionInfo): boolean =>
  region.downPeers.length === 0 && region.pendingPeers.length === 0

/**
 * All stores that may receive a replica of the region, the emptiest first. A store that still reports a damaged replica of
 * the region is excluded, also after that replica was removed: the new one would count as damaged.
 */
export const replicaTargets = (view: ClusterView, region: RegionInfo): ReadonlyArray<StoreInfo> => {
  const able = view.stores.filter(
    (store) =>
      peerOnStore(region.meta, store.meta.id) === undefined &&
      !saysDamaged(store, region.meta.id) &&
      whyNotReplicaTarget(view, store) === undefined
  )
  return byScore(view, able)
}

/** Ascending by region score. The order of equal stores is random, or the first store would always be chosen. */
export const byScore = (view: ClusterView, stores: ReadonlyArray<StoreInfo>): ReadonlyArray<StoreInfo> => {
  const turn = stores.length === 0 ? 0 : view.random(stores.length)
  const rotated = [...stores.slice(turn), ...stores.slice(0, turn)]
  return rotated.sort((a, b) => view.regionScore(a.meta.id) - view.regionScore(b.meta.id))
}

/** For each store, the reason why it cannot receive a replica of the region. */
export const explainNoTarget = (view: ClusterView, region: RegionInfo): string => {
  const reasons = view.stores
    .filter((store) => isUp(store) && peerOnStore(region.meta, store.meta.id) === undefined)
    .map((store) => `store ${store.meta.id} ${whyNotReplicaTarget(view, store) ?? "is able"}`)
  return reasons.length === 0 ? "every store already holds a replica" : reasons.join("; ")
}
