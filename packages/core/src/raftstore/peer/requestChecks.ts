/**
 * The checks of a request, when it enters the store's loop. Version and keys of a write are checked again when its entry is
 * applied, because earlier entries may have changed the region. Each check returns the reason to reject, or undefined.
 *
 * Order and vocabulary: tikv raftstore `check_store_id`, `check_peer_id`, `check_leader`, `check_term`, `check_region_epoch`.
 */
import { epochOf, equalBytes, keyInRange, type metapb, type PeerId, type RegionId, type StoreId } from "@reefkv/wire"
import type { RegionError } from "../contract/RegionError.ts"
import type { ReadRequest, RequestHeader, WriteCommand } from "../contract/Router.ts"
import type { Regions } from "../state/Regions.ts"

/** What the checks read of a store (StoreState), so that a router without Raft can run the same checks. */
export interface CheckedStore {
  readonly storeId: StoreId
  readonly regions: Pick<Regions, "get" | "endingAt">
  readonly rechecks?: Pick<ReadonlySet<CheckedPeer | undefined>, "has">
}
/** What the checks read of a peer (Peer). */
export interface CheckedPeer {
  readonly id: PeerId
  readonly region: metapb.Region
  readonly isInitialized: boolean
  readonly destroyed: boolean
  readonly damaged: string | undefined
  readonly mismatch?: object | undefined
  readonly freeze?: object | undefined
  readonly destroyOrder?: { readonly isByTarget?: boolean } | undefined
  readonly isLeader: boolean
  readonly raft: { readonly term: number }
  notLeader(): RegionError
}

/**
 * What a command requires: that this peer leads, and that the caller knows the region's current `version` (range) or `confVer`
 * (members).
 */
export interface Needs {
  readonly leader: boolean
  readonly version: boolean
  readonly confVer: boolean
  /** True if the command is accepted even while the region is frozen as the source of a merge. */
  readonly whileFrozen?: boolean
}
export const needsOfWrite: Needs = { leader: true, version: true, confVer: false }
const needsOfReplicaRead: Needs = { leader: false, version: true, confVer: false }
export const needsOfSplit: Needs = { leader: true, version: true, confVer: true }
export const needsOfConfChange: Needs = { leader: true, version: false, confVer: true }
export const needsOfTransfer: Needs = { leader: true, version: true, confVer: true, whileFrozen: true }
export const needsOfCompact: Needs = { leader: true, version: false, confVer: false, whileFrozen: true }

/**
 * How far the leader's term may be ahead of the term in a request. A request may name the term T in which its caller
 * read from this leader. If the peer now leads T or T + 1, no other peer has led since the read, because each term has
 * one leader. So what the caller read still holds. At T + 2, another peer may have led T + 1 and written.
 * Compare-and-swap depends on this bound. Source: tikv raftstore `check_term`.
 */
const termLagMax = 1

export const regionNotFound = (regionId: RegionId): RegionError => ({ _tag: "RegionNotFound", regionId })

export const checkRequest = (
  store: CheckedStore,
  peer: CheckedPeer | undefined,
  header: RequestHeader,
  needs: Needs
): RegionError | undefined => {
  const asked = header.peer
  if (asked !== undefined && asked.storeId !== 0 && asked.storeId !== store.storeId) {
    return { _tag: "StoreNotMatch", requestStoreId: asked.storeId, actualStoreId: store.storeId }
  }
  if (peer === undefined || peer.destroyed) return regionNotFound(header.regionId)
  if (!peer.isInitialized) return { _tag: "RegionNotInitialized", regionId: header.regionId }
  if (peer.damaged !== undefined) return regionNotFound(header.regionId)
  // A snapshot of another region is replacing this peer's data. The peer is not necessarily frozen: it may have been
  // removed before the merge.
  if (peer.destroyOrder?.isByTarget) return regionNotFound(header.regionId)
  if (needs.leader && !peer.isLeader) return peer.notLeader()
  if (asked !== undefined && asked.id !== 0 && asked.id !== peer.id) {
    return { _tag: "MismatchPeerId", requestPeerId: asked.id, actualPeerId: peer.id }
  }
  if (header.term !== 0 && peer.raft.term > header.term + termLagMax) {
    return {
      _tag: "StaleCommand",
      message: `the request has term ${header.term}, but the region is in term ${peer.raft.term}`
    }
  }
  // Check this before the epoch, because the epoch of a frozen region is of no use to the caller.
  if (peer.freeze !== undefined && needs.whileFrozen !== true) return { _tag: "Merging", regionId: header.regionId }
  const epoch = epochOf(peer.region)
  if (
    (needs.version && header.epoch.version !== epoch.version) ||
    (needs.confVer && header.epoch.confVer !== epoch.confVer)
  ) {
    return epochNotMatch(store, peer.region, header.epoch.version)
  }
  return undefined
}

/** The maximum number of left neighbours in an EpochNotMatch error. */
const siblingsMax = 64

/**
 * Builds an EpochNotMatch error with the current region, and the regions that now cover the rest of the range that the
 * caller knows. These are left neighbours, because the right-most part of a split keeps the region id. Every region
 * that was split off has a higher version than the caller's, even if it has split again. So the list ends at the first
 * neighbour without a higher version.
 */
export const epochNotMatch = (store: CheckedStore, region: metapb.Region, callerVersion: number): RegionError => {
  const current = store.regions.get(region.id) ?? region
  const regions: Array<metapb.Region> = [current]
  let leftmost = current
  while (epochOf(leftmost).version > callerVersion && leftmost.startKey.length > 0 && regions.length <= siblingsMax) {
    const neighbour = store.regions.endingAt(leftmost.startKey)
    if (neighbour === undefined || epochOf(neighbour).version <= callerVersion) break
    regions.push(neighbour)
    leftmost = neighbour
  }
  return { _tag: "EpochNotMatch", currentRegions: regions }
}

const hasAllKeys = ({ endKey, startKey }: metapb.Region): boolean => startKey.length + endKey.length === 0

export const checkKey = (key: Uint8Array, region: metapb.Region): RegionError | undefined =>
  keyInRange(key, region.startKey, region.endKey) ? undefined : { _tag: "KeyNotInRegion", key, region }

/** Checks the exclusive end of a range: it may equal the region's end. An empty `end` stands for the region's end. */
export const checkEndKey = (end: Uint8Array, region: metapb.Region): RegionError | undefined => {
  if (end.length === 0 || region.endKey.length === 0) return undefined
  return Buffer.compare(end, region.endKey) <= 0 ? undefined : { _tag: "KeyNotInRegion", key: end, region }
}

export const checkRead = (
  store: CheckedStore,
  peer: CheckedPeer | undefined,
  { header, keys, replicaRead }: ReadRequest
): RegionError | undefined => {
  const refusal = checkRequest(store, peer, header, replicaRead ? needsOfReplicaRead : needsOfWrite)
  if (refusal !== undefined || peer === undefined) return refusal
  // Refuse a replica read if this replica's rows may be wrong, because the leader can answer instead. That includes a
  // pending recheck, because an outdated page can look like a failed read.
  if (replicaRead && !peer.isLeader && (peer.mismatch !== undefined || store.rechecks?.has(peer)))
    return regionNotFound(header.regionId)
  const { region } = peer
  if (hasAllKeys(region)) return undefined
  for (const key of keys) {
    // Accept the bounds of a scan: an empty key stands for the region's start or end, and an exclusive end may equal
    // the region's end.
    if (key.length === 0 || (region.endKey.length > 0 && equalBytes(key, region.endKey))) continue
    const outside = checkKey(key, region)
    if (outside !== undefined) return outside
  }
  return undefined
}

/** Checks that all keys of a write are in the region. */
export const checkCommands = (
  commands: ReadonlyArray<WriteCommand>,
  region: metapb.Region
): RegionError | undefined => {
  if (hasAllKeys(region)) return undefined
  for (const command of commands) {
    const refusal =
      command.type === "deleteRange"
        ? (checkKey(command.start, region) ?? checkEndKey(command.end, region))
        : checkKey(command.key, region)
    if (refusal !== undefined) return refusal
  }
  return undefined
}
