/**
 * Which stores may receive replicas and leaders. Each filter returns the reason why a store may not, as the end of a
 * sentence that begins with the store's name. Checkers, balancers, scatter and requests all use the same filters.
 */
import { findPeer, type metapb, type StoreId } from "@reefkv/wire"
import type { ClusterView } from "./ClusterView.ts"
import { exceedsShare, isExtra, isExtraAt } from "./extras.ts"
import { crowding, type Role, type Roles, rolesWithout, staysApart, whyNotIsolated } from "./locations.ts"
import { downSecondsOf, isPending, isVoter, type RegionInfo } from "./RegionInfo.ts"
import {
  isDiskFull,
  isForgottenPeer,
  isOffline,
  isTombstone,
  isUp,
  type StoreInfo,
  saysDamaged,
  snapshotsOf
} from "./StoreInfo.ts"
import { hasSpaceFor, hasSpareSpaceFor, isLowOnSpace } from "./space.ts"
import type { Hindrance, Obstacle } from "./wanted.ts"

/** Why the store may receive neither replicas nor leaders; undefined if it may. */
export const whyNotAlive = (view: ClusterView, store: StoreInfo): string | undefined => {
  if (isTombstone(store)) return "is a tombstone"
  if (isOffline(store)) return "is being removed"
  const liveness = view.livenessOf(store)
  return liveness === "alive" ? undefined : `is ${liveness}`
}

const whyNotReady = (view: ClusterView, store: StoreInfo): string | undefined =>
  whyNotAlive(view, store) ?? (store.stats?.isBusy ? "is busy" : store.stats?.isStopping ? "is stopping" : undefined)

interface Refusal {
  readonly why: string
  readonly obstacle: Obstacle
}

/** `needy` is the region, if it needs the replica so much that it may use a disk that is low on space. */
const lacksSpace = (view: ClusterView, store: StoreInfo, needy?: RegionInfo): boolean =>
  isLowOnSpace(store, view.config.lowSpaceRatio) && (needy === undefined || !hasSpareSpaceFor(view, store, needy))

const refusalOfReplica = (view: ClusterView, store: StoreInfo, needy?: RegionInfo): Refusal | undefined => {
  const unready = whyNotReady(view, store)
  if (unready !== undefined) return { why: unready, obstacle: unready === "is busy" ? "queue" : "silent" }
  if (lacksSpace(view, store, needy)) return { why: "is low on space", obstacle: "space" }
  if (snapshotsOf(store) > view.config.maxSnapshotCount) {
    return { why: `has ${snapshotsOf(store)} snapshots under way`, obstacle: "queue" }
  }
  const pending = view.pendingCount(store.meta.id)
  if (pending >= view.config.maxPendingPeerCount) return { why: `has ${pending} pending replicas`, obstacle: "queue" }
  return undefined
}

/** Why the store may not receive a new replica. */
export const whyNotReplicaTarget = (view: ClusterView, store: StoreInfo): string | undefined =>
  refusalOfReplica(view, store)?.why

/** Why the store may not receive more leaders. */
export const whyNotLeaderTarget = (view: ClusterView, storeId: StoreId): string | undefined => {
  const store = view.store(storeId)
  if (store === undefined) return "is not known"
  const unready = whyNotReady(view, store)
  if (unready !== undefined) return unready
  if (isDiskFull(store)) return "has a full disk"
  if (view.config.evictLeaderStores.includes(storeId)) return "must not lead, because of evict-leader"
  if (view.avoidedIds.includes(storeId)) return "is slow or cut off, or was so in the last minutes"
  return undefined
}

/** Why this region's leader may not move to the store. */
export const whyNotLeaderOf = (view: ClusterView, region: RegionInfo, storeId: StoreId): string | undefined => {
  const peer = findPeer(region.meta, storeId)
  return peer === undefined || !isVoter(peer) ? "holds no voter of the region" : whyNotLeaderWith(view, region, peer)
}

const whyNotLeaderWith = (view: ClusterView, region: RegionInfo, peer: metapb.Peer): string | undefined => {
  const { storeId } = peer
  if (isPending(region, peer.id)) return "has a pending replica of the region"
  if (downSecondsOf(region, peer.id) !== undefined) return "has a down replica of the region"
  const store = view.store(storeId)
  if (store !== undefined && (saysDamaged(store, region.meta.id) || isForgottenPeer(store, peer.id)))
    return "has a damaged replica of the region"
  // Do not transfer a leader from an extra store to a store that has sent no heartbeat yet. The target may have stopped
  // together with the previous scheduler. If the extra store is stopping, it cannot wait until the target counts as
  // disconnected.
  if (store?.stats === undefined && region.leader !== undefined && isExtraAt(view, region.leader.storeId))
    return "has sent no heartbeat since the scheduler started"
  return whyNotLeaderTarget(view, storeId)
}

const whyNotLeaderAfterPlan = (view: ClusterView, region: RegionInfo, storeId: StoreId): string | undefined => {
  const peer = findPeer(region.meta, storeId)
  return peer === undefined ? whyNotLeaderTarget(view, storeId) : whyNotLeaderWith(view, region, peer)
}

/**
 * Returns a predicate for the stores that may lead the region after a plan has run: stores with an up-to-date replica,
 * and live stores that get a new replica.
 */
export const mayLead =
  (view: ClusterView, region: RegionInfo) =>
  (storeId: StoreId): boolean =>
    whyNotLeaderAfterPlan(view, region, storeId) === undefined

/** Explains why none of the given stores may lead the region, with one reason per store. */
export const findLeaderHindrance = (
  view: ClusterView,
  region: RegionInfo,
  storeIds: ReadonlyArray<StoreId>
): Hindrance =>
  storeIds.length === 0
    ? { reason: "it has no other voter", obstacles: ["no-store"] }
    : {
        reason: storeIds.map((id) => `store ${id} ${whyNotLeaderAfterPlan(view, region, id) ?? "is able"}`).join("; "),
        obstacles: ["leader"]
      }

export const isHealthy = (region: RegionInfo): boolean =>
  region.downPeers.length === 0 && region.pendingPeers.length === 0

/**
 * Returns a text that names one of the region's stores that is not running or is being removed, or undefined if there
 * is no such store.
 */
export const whyNotAllAlive = (view: ClusterView, region: RegionInfo): string | undefined => {
  for (const { storeId } of region.meta.peers) {
    const store = view.store(storeId)
    const dead = store === undefined ? "is not known" : whyNotAlive(view, store)
    if (dead !== undefined) return `store ${storeId} ${dead}`
  }
  return undefined
}

/**
 * Says which extra stores (extras.ts) may receive a replica.
 *
 * - `permanent`: no extra store.
 * - `share`: an extra store, provided that the extra stores stay within their share of the region's replicas.
 * - `repair`: any extra store, if no permanent store is left that could take the replica. A permanent store without
 *   heartbeats still counts until it is down, so the scheduler waits for it.
 * - `need`: as `repair`. If all remaining stores are low on space, also those that have space to spare (space.ts). The
 *   balancer moves replicas only to stores below the limit, so such a replica has nowhere to move back to.
 */
export type Reach = "permanent" | "share" | "repair" | "need"

/**
 * Returns the stores that may receive a replica of the region in addition to the replicas in `others`. Stores with
 * ample disk space come first, and within each group the emptiest store comes first. Only the stores that are best
 * isolated from the other replicas qualify. If all of these are busy, the result is empty, because a replica in a worse
 * location would have to move again.
 *
 * A store that still reports a damaged replica of the region is excluded, even after that replica was removed, because
 * the new replica would count as damaged too.
 */
export const replicaTargets = (
  view: ClusterView,
  region: RegionInfo,
  others: Roles = rolesWithout(region),
  role: Role = "voter",
  reach: Reach = "share"
): ReadonlyArray<StoreInfo> => {
  const candidates = view.stores.filter(
    (store) =>
      findPeer(region.meta, store.meta.id) === undefined &&
      !others.has(store.meta.id) &&
      !saysDamaged(store, region.meta.id) &&
      isUp(store) &&
      view.livenessOf(store) !== "down" &&
      whyNotIsolated(view, others, store.meta.id) === undefined
  )
  const needy = reach === "need" && candidates.every((store) => lacksSpace(view, store)) ? region : undefined
  const free = candidates.filter((store) => !lacksSpace(view, store, needy))
  const isWithinReach = ({ meta }: StoreInfo): boolean =>
    reach === "permanent" ? !isExtra(meta) : !exceedsShare(view, others, meta.id)
  const alive = free.filter((store) => whyNotAlive(view, store) === undefined)
  const preferred = alive.filter(isWithinReach)
  const isRepair = reach === "repair" || reach === "need"
  const isLastResort = isRepair && preferred.length === 0 && free.every(({ meta }) => isExtra(meta))
  const possible = isLastResort ? alive : preferred
  const crowded = possible.map((store) => crowding(view, others, store.meta.id, role))
  const least = Math.min(...crowded)
  const able = byScore(
    view,
    possible.filter((store, at) => crowded[at] === least && refusalOfReplica(view, store, needy) === undefined)
  )
  // The score alone is not enough: a store with a small disk has the lowest score even when its disk is nearly full.
  const roomy = able.filter((store) => hasSpaceFor(view, store, region) && !view.isUnreliable(store.meta.id))
  return [...roomy, ...able.filter((store) => !roomy.includes(store))]
}

/** Returns the stores that may take over the region's replica from the store `storeId`. */
export const replacementTargets = (
  view: ClusterView,
  region: RegionInfo,
  storeId: StoreId,
  // A move from one extra store to another does not increase the number of replicas on extra stores.
  reach: Reach = isExtraAt(view, storeId) ? "repair" : "share"
): ReadonlyArray<StoreInfo> =>
  replicaTargets(view, region, rolesWithout(region, storeId), rolesWithout(region).get(storeId), reach)

/**
 * Returns the replacement targets that are at least as well isolated from the region's other replicas as `storeId` is.
 * The balancers use it, because they must not bring replicas closer together.
 */
export const targetsAsFarApart = (view: ClusterView, region: RegionInfo, storeId: StoreId): ReadonlyArray<StoreInfo> =>
  replacementTargets(view, region, storeId).filter(({ meta }) =>
    staysApart(view, rolesWithout(region), storeId, meta.id)
  )

/**
 * Returns the targets for an optional move, such as balancing. A target must also be likely to keep the replica: it
 * needs enough disk space, and must not have missed heartbeats repeatedly.
 */
export const moveTargets = (view: ClusterView, region: RegionInfo, storeId: StoreId): ReadonlyArray<StoreInfo> =>
  targetsAsFarApart(view, region, storeId).filter(
    (store) => hasSpaceFor(view, store, region) && !view.isUnreliable(store.meta.id)
  )

/**
 * Sorts the stores ascending by region score. Ties are broken randomly, so that the first store is not always chosen.
 */
export const byScore = (view: ClusterView, stores: ReadonlyArray<StoreInfo>): ReadonlyArray<StoreInfo> => {
  const offset = stores.length === 0 ? 0 : view.random(stores.length)
  const rotated = [...stores.slice(offset), ...stores.slice(0, offset)]
  return rotated.sort((a, b) => view.regionScore(a.meta.id) - view.regionScore(b.meta.id))
}

/**
 * Explains why no store can receive a replica of the region, with one reason per store. `needs` holds a balancer's
 * additional requirements for a target. `reach` is the one with which the target was searched.
 */
export const findTargetHindrance = (
  view: ClusterView,
  region: RegionInfo,
  leaving?: StoreId,
  needs?: { readonly staysApart: boolean; readonly hasRoom: (store: StoreInfo, peakRatio?: number) => boolean },
  reach: Reach = "share"
): Hindrance => {
  const others = rolesWithout(region, leaving)
  const refusalOf = (store: StoreInfo): Refusal | undefined => {
    const { id } = store.meta
    const own = refusalOfReplica(view, store, reach === "need" ? region : undefined)
    // Report that a store is busy only if no lasting reason rules it out. Waiting would not help in that case.
    if (own !== undefined && own.obstacle !== "queue") return own
    const shared = whyNotIsolated(view, others, id)
    if (shared !== undefined) return { why: shared, obstacle: "isolation" }
    if (exceedsShare(view, others, id)) return own ?? { why: "is of an extra node", obstacle: "extra" }
    if (saysDamaged(store, region.meta.id)) return { why: "still has a damaged replica", obstacle: "damage" }
    if (needs?.staysApart === true && leaving !== undefined && !staysApart(view, rolesWithout(region), leaving, id)) {
      return { why: "is closer to the other replicas", obstacle: "isolation" }
    }
    if (needs?.hasRoom(store) !== false) return own
    if (store.stats?.isInMemory === true) return { why: "keeps its data in memory", obstacle: "space" }
    // Waiting helps only if the store's recent peak of disk usage is the sole reason that it lacks space.
    return needs.hasRoom(store, 0)
      ? { why: "was low on space recently", obstacle: "recent-shortage" }
      : { why: "has too little disk space", obstacle: "space" }
  }
  const refusals = view.stores
    .filter((store) => isUp(store) && findPeer(region.meta, store.meta.id) === undefined)
    .map((store) => ({ storeId: store.meta.id, ...refusalOf(store) }))
  if (refusals.length === 0) return { reason: "every store already holds a replica", obstacles: ["no-store"] }
  return {
    reason: refusals.map(({ storeId, why = "is able" }) => `store ${storeId} ${why}`).join("; "),
    obstacles: [...new Set(refusals.flatMap(({ obstacle }) => obstacle ?? []))]
  }
}
