/**
 * One region as its leader last reported it. Immutable: each heartbeat makes a new value, so all fields describe the
 * same heartbeat.
 */

import { compareEnds, metapb, type pdpb } from "@reefkv/wire"
import type { RegionFigures } from "../contract/SchedulerService.ts"
import type { CatchUp } from "./catchUps.ts"
import { type RegionLoad, unknownLoad } from "./load.ts"

export interface RegionInfo extends RegionLoad, RegionFigures {
  readonly meta: metapb.Region
  /** The region's leader. Undefined from the scheduler's restart until the region's first heartbeat. */
  readonly leader: metapb.Peer | undefined
  readonly downPeers: ReadonlyArray<pdpb.PeerStats>
  readonly pendingPeers: ReadonlyArray<metapb.Peer>
  /** The progress or the last failure of each peer that catches up by a snapshot. */
  readonly catchUps?: ReadonlyArray<CatchUp> | undefined
  /** The key that divides the region's traffic, if the region is busy and there is such a key. */
  readonly loadSplitKey: Uint8Array | undefined
  /**
   * When the region last split or failed to merge, taken as the time of the next heartbeat, in monotonic milliseconds.
   * If neither has happened, the time of the region's first heartbeat.
   */
  readonly splitMs: number
  /** True if a heartbeat was accepted since the scheduler started. */
  readonly reported: boolean
}

/**
 * Makes the RegionInfo of a region that has sent no heartbeat since the scheduler started. Such a region was loaded
 * from disk, or created by the bootstrap.
 */
export const unreportedRegion = (meta: metapb.Region): RegionInfo => ({
  meta,
  leader: undefined,
  term: 0,
  downPeers: [],
  pendingPeers: [],
  approximateBytes: 0,
  approximateKeys: 0,
  bytesWritten: 0,
  bytesRead: 0,
  keysWritten: 0,
  keysRead: 0,
  intervalSeconds: 0,
  writeKeysRate: 0,
  readKeysRate: 0,
  ...unknownLoad,
  loadSplitKey: undefined,
  splitMs: 0,
  reported: false
})

/** A region without an epoch has epoch 0, which is older than any other. */
export const versionOf = (region: metapb.Region): number => region.regionEpoch?.version ?? 0
export const confVerOf = (region: metapb.Region): number => region.regionEpoch?.confVer ?? 0

export const isVoter = (peer: metapb.Peer): boolean =>
  peer.role === metapb.PeerRole.Voter || peer.role === metapb.PeerRole.IncomingVoter
/** True if the peer's role changes when the region leaves its joint state. */
export const isInJoint = (peer: metapb.Peer): boolean =>
  peer.role === metapb.PeerRole.IncomingVoter || peer.role === metapb.PeerRole.DemotingVoter

export const isPending = (region: RegionInfo, peerId: number): boolean =>
  region.pendingPeers.some((peer) => peer.id === peerId)
export const downSecondsOf = (region: RegionInfo, peerId: number): number | undefined =>
  region.downPeers.find((stats) => stats.peer?.id === peerId)?.downSeconds

/**
 * Balancing counts smaller regions as having this size. Without that minimum, a few small regions would never be spread
 * over the stores.
 */
const regionScoreFloorBytes = 1024 * 1024
export const regionScoreOf = (region: RegionInfo): number => Math.max(region.approximateBytes, regionScoreFloorBytes)

/** True if `outer` has all keys of `inner`. */
export const covers = (outer: metapb.Region, inner: metapb.Region): boolean =>
  Buffer.compare(outer.startKey, inner.startKey) <= 0 && compareEnds(outer.endKey, inner.endKey) >= 0
