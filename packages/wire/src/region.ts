/**
 * Pure functions on metapb.Region. The range of a region is `[startKey, endKey)` in the form of region bounds (see
 * keys/codec.ts); an empty end is +∞. Its epoch has two independent numbers: `version` changes with the range, `confVer`
 * with the membership.
 */
import { type Peer, PeerRole, type Region, type RegionEpoch } from "./generated/metapb.ts"
import type { PeerId, StoreId } from "./ids.ts"
import { copyBytes, keyInRange, printable, rangesOverlap } from "./keys/bytes.ts"

/**
 * Returns the epoch of a region, and throws if it is missing. Only a region received from the network may lack an
 * epoch, and such a region must not be stored.
 */
export function epochOf(region: Region): RegionEpoch {
  if (region.regionEpoch === undefined) throw new Error(`region ${region.id} has no epoch`)
  return region.regionEpoch
}

/** Returns a deep copy. Its keys are copies instead of views, so it does not keep the received frame in memory. */
export function cloneRegion(region: Region): Region {
  return {
    ...region,
    startKey: copyBytes(region.startKey),
    endKey: copyBytes(region.endKey),
    regionEpoch: region.regionEpoch === undefined ? undefined : { ...region.regionEpoch },
    peers: region.peers.map((peer) => ({ ...peer }))
  }
}

/**
 * Freezes the region, its epoch and its peers in place, so that it can be shared. The keys and the array of peers are
 * not frozen: JavaScriptCore keeps the elements of a frozen array in a hash map, which takes more memory and is slower
 * to read.
 */
export function freezeRegion(region: Region): Region {
  if (region.regionEpoch !== undefined) Object.freeze(region.regionEpoch)
  for (const peer of region.peers) Object.freeze(peer)
  return Object.freeze(region)
}

/** The region's peer on the store, or undefined. */
export function findPeer(region: Region, storeId: StoreId): Peer | undefined {
  for (const peer of region.peers) if (peer.storeId === storeId) return peer
  return undefined
}

export function findPeerById(region: Region, peerId: PeerId): Peer | undefined {
  for (const peer of region.peers) if (peer.id === peerId) return peer
  return undefined
}

export function isLearner(peer: Peer): boolean {
  return peer.role === PeerRole.Learner
}

/** True for every role except learner. In a joint configuration, both incoming and demoting voters vote. */
export function isVoter(peer: Peer): boolean {
  return peer.role !== PeerRole.Learner
}

/** True if the region is in a joint configuration, that is, if a peer is an incoming or demoting voter. */
export function isInJointState(region: Region): boolean {
  return region.peers.some((peer) => peer.role === PeerRole.IncomingVoter || peer.role === PeerRole.DemotingVoter)
}

/** True if the region contains `key`, which must be in the form of region bounds. */
export function regionContains(region: Region, key: Uint8Array): boolean {
  return keyInRange(key, region.startKey, region.endKey)
}

export function overlaps(a: Region, b: Region): boolean {
  return rangesOverlap(a.startKey, a.endKey, b.startKey, b.endKey)
}

/** True if `epoch` is lower than `than` in `version` or `confVer`. Each of two epochs can be stale relative to the other. */
export function isEpochStale(epoch: RegionEpoch, than: RegionEpoch): boolean {
  return epoch.version < than.version || epoch.confVer < than.confVer
}

export function sameEpoch(a: RegionEpoch, b: RegionEpoch): boolean {
  return a.version === b.version && a.confVer === b.confVer
}

/** `v3/c2`: range version 3, configuration version 2. */
export function formatEpoch(epoch: RegionEpoch | undefined): string {
  return epoch === undefined ? "v?/c?" : `v${epoch.version}/c${epoch.confVer}`
}

/** `12@3` for peer 12 on store 3, followed by its role if that is not voter: `12@3 (learner)`. */
export function formatPeer(peer: Peer | undefined): string {
  if (peer === undefined) return "none"
  const role = ROLE_NAMES[peer.role] ?? `role ${peer.role}`
  return `${peer.id}@${peer.storeId}${role === "" ? "" : ` (${role})`}`
}

const ROLE_NAMES: { readonly [role: number]: string } = {
  [PeerRole.Voter]: "",
  [PeerRole.Learner]: "learner",
  [PeerRole.IncomingVoter]: "incoming voter",
  [PeerRole.DemotingVoter]: "demoting voter"
}

/** `[a, b)`, with `-∞` and `+∞` for open ends. */
export function formatRange(startKey: Uint8Array, endKey: Uint8Array): string {
  const start = startKey.length === 0 ? "-∞" : printable(startKey)
  return `[${start}, ${endKey.length === 0 ? "+∞" : printable(endKey)})`
}

/** Formats a region as `region 5 [a, b) v3/c2`. */
export function formatRegion(region: Region): string {
  return `region ${region.id} ${formatRange(region.startKey, region.endKey)} ${formatEpoch(region.regionEpoch)}`
}
