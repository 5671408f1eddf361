/**
 * The client's cache of regions: an ordered list of ranges that do not overlap, each with its epoch and its probable
 * leader. It is filled from responses of the scheduler and from region errors of stores. It may be outdated at any
 * time, because stores check the epoch of every request.
 *
 * Bounds are user keys (see KeyCodec), as used for lookups. An entry never changes, except for its leader: a request
 * keeps the entry that it was built for, and `live` tells whether the entry has been replaced. The cache never goes
 * back to an older state: if two regions overlap, the one with the older epoch is dropped.
 */

import {
  compareBytes,
  epochOf,
  exactRegionId,
  findPeer,
  firstNotBelow,
  isLearner,
  isRoundedId,
  type KeyCodec,
  keyInRange,
  kvrpcpb,
  type metapb,
  type RegionId,
  rangesOverlap,
  WireError
} from "@reefkv/wire"
import type { ContextBase } from "../keyForm/KeyForm.ts"

export interface CachedRegion {
  readonly id: RegionId
  /**
   * The region as received from the scheduler or a store, with encoded bounds. It is a copy that shares no memory with
   * the message.
   */
  readonly region: metapb.Region
  /** The start of the range `[start, end)`, in user keys. An empty `end` means no upper bound. */
  readonly start: Uint8Array
  readonly end: Uint8Array
  /** The peer that requests are sent to: the leader, as far as known. */
  peer: metapb.Peer
  /** The context of every request to `peer`; replaced when `peer` changes. */
  context: kvrpcpb.Context
  /** The number of peers that failed since the last successful response. */
  peersFailed: number
  /** False once the entry was dropped or replaced. */
  live: boolean
  /** True if the entry was used since the last pass of the eviction. */
  used: boolean
}

export interface RegionCacheOptions {
  readonly codec: KeyCodec
  readonly context: ContextBase
  /** The maximum number of cached regions. Beyond it, a region that was not used recently is evicted. */
  readonly regionsMax: number
}

/** The maximum number of dropped regions that are kept for `restore`. */
const DROPPED_MAX = 4_096

export class RegionCache {
  private readonly options: RegionCacheOptions
  /** The cached regions, sorted by start key. */
  private readonly entries: Array<CachedRegion> = []
  /** The regions that were dropped after an error and have not been fetched again since, oldest first. */
  private readonly dropped = new Map<RegionId, CachedRegion>()
  private hand = 0

  constructor(options: RegionCacheOptions) {
    this.options = options
  }

  get size(): number {
    return this.entries.length
  }

  /** The region that contains `key`. */
  locate(key: Uint8Array): CachedRegion | undefined {
    const entry = this.entries[this.lastFrom(key)]
    if (entry === undefined || (entry.end.length > 0 && compareBytes(key, entry.end) >= 0)) return undefined
    entry.used = true
    return entry
  }

  /** The region that contains the keys just below `bound`; an empty bound is +∞. */
  locateBefore(bound: Uint8Array): CachedRegion | undefined {
    let index = bound.length === 0 ? this.entries.length - 1 : this.lastFrom(bound)
    let entry = this.entries[index]
    if (entry !== undefined && bound.length > 0 && compareBytes(entry.start, bound) === 0) entry = this.entries[--index]
    if (entry === undefined) return undefined
    if (entry.end.length > 0 && (bound.length === 0 || compareBytes(bound, entry.end) > 0)) return undefined
    entry.used = true
    return entry
  }

  /**
   * Adds a region and returns the cached entry. Returns undefined if a newer region overlaps it, if it has no usable
   * peer, or if it is outside the client's keyspace.
   */
  insert(named: metapb.Region, leader: metapb.Peer | undefined): CachedRegion | undefined {
    // A store with API version dual answers transactional requests with regions whose bounds and ids are rounded. Cache
    // them under the exact id. The codec decodes the rounded and the exact bounds to the same range.
    const region = isRoundedId(named.id) ? { ...named, id: exactRegionId(named.id) } : named
    const peer = leaderOf(region, leader)
    if (peer === undefined || region.regionEpoch === undefined) return undefined
    const range = this.rangeOf(region)
    if (range === undefined) return undefined
    const from = this.firstOverlap(range.start, range.end)
    let to = from
    for (; to < this.entries.length; to++) {
      const known = this.entries[to] as CachedRegion
      if (!rangesOverlap(range.start, range.end, known.start, known.end)) break
      const order = compareEpochs(region, known.region)
      if (order < 0) return undefined
      if (order === 0 && known.id === region.id) {
        if (leader !== undefined) this.setPeer(known, peer)
        return known
      }
    }
    this.dropped.delete(region.id)
    const entry: CachedRegion = {
      id: region.id,
      region: copyRegion(region),
      start: new Uint8Array(range.start),
      end: new Uint8Array(range.end),
      peer,
      context: this.contextOf(region, peer),
      peersFailed: 0,
      live: true,
      used: false
    }
    // An entry with the same id elsewhere in the list can stay: it is an older state of this region, with a range that
    // no longer overlaps.
    for (const replaced of this.entries.splice(from, to - from, entry)) replaced.live = false
    if (this.entries.length > this.options.regionsMax) this.evict(entry)
    return entry
  }

  /** Removes a region; the next request for its keys asks the scheduler. */
  drop(entry: CachedRegion): void {
    if (!entry.live) return
    this.remove(entry)
    this.dropped.set(entry.id, entry)
    const [oldest] = this.dropped.keys()
    if (this.dropped.size > DROPPED_MAX && oldest !== undefined) this.dropped.delete(oldest)
  }

  get canRestore(): boolean {
    return this.dropped.size > 0
  }

  /**
   * Puts the dropped regions back into the cache, each pointing at its next voter, unless a newer region overlaps it.
   * This is used while the scheduler is unavailable. The peers may have elected a leader meanwhile, or can report newer
   * regions.
   */
  restore(): void {
    const dropped = [...this.dropped.values()]
    this.dropped.clear()
    for (const { peer, region } of dropped) {
      const voters = region.peers.filter((one) => !isLearner(one))
      this.insert(region, voters[(voters.findIndex(({ id }) => id === peer.id) + 1) % voters.length])
    }
  }

  private remove(entry: CachedRegion): void {
    entry.live = false
    const index = this.lastFrom(entry.start)
    if (this.entries[index] !== entry) throw new Error(`region ${entry.id} is live but not in the cache`)
    this.entries.splice(index, 1)
  }

  /**
   * Sets the leader that a store named. Returns false if the cached region does not have this peer, because then it is
   * outdated.
   */
  setLeader(entry: CachedRegion, leader: metapb.Peer): boolean {
    const peer = entry.region.peers.find((peer) => peer.id === leader.id && peer.storeId === leader.storeId)
    if (peer === undefined) return false
    this.setPeer(entry, peer)
    return true
  }

  /** Switches to the next voter. Returns false if all of them have failed. */
  nextPeer(entry: CachedRegion, failed: metapb.Peer): boolean {
    // If many requests fail together, only the first one switches.
    if (entry.peer.id !== failed.id) return true
    const voters = entry.region.peers.filter((peer) => !isLearner(peer))
    entry.peersFailed++
    if (entry.peersFailed >= voters.length) return false
    const at = voters.findIndex((peer) => peer.id === failed.id)
    const next = voters[(at + 1) % voters.length]
    if (next === undefined) return false
    entry.peer = next
    entry.context = this.contextOf(entry.region, next)
    return true
  }

  /** Returns a copy of the entry that addresses a random replica, for a replica read. `random` is in [0, 1). */
  replicaOf(entry: CachedRegion, random: number): CachedRegion {
    const { peers } = entry.region
    const peer = peers[Math.floor(random * peers.length)] ?? entry.peer
    return { ...entry, peer, context: { ...this.contextOf(entry.region, peer), replicaRead: true } }
  }

  /** All regions in ascending order. */
  all(): ReadonlyArray<CachedRegion> {
    return this.entries
  }

  /** Throws unless all entries are live, in ascending order and without overlap. */
  assertInvariants(): void {
    for (const [i, entry] of this.entries.entries()) {
      const before = this.entries[i - 1]
      if (!entry.live) throw new Error(`region ${entry.id} is cached but not live`)
      if (before === undefined) continue
      if (before.end.length === 0 || compareBytes(before.end, entry.start) > 0) {
        throw new Error(`cached regions ${before.id} and ${entry.id} overlap`)
      }
    }
  }

  private setPeer(entry: CachedRegion, peer: metapb.Peer): void {
    entry.peersFailed = 0
    if (entry.peer.id === peer.id) return
    entry.peer = peer
    entry.context = this.contextOf(entry.region, peer)
  }

  private rangeOf(region: metapb.Region): { readonly start: Uint8Array; readonly end: Uint8Array } | undefined {
    try {
      return this.options.codec.decodeRegionRange({ start: region.startKey, end: region.endKey })
    } catch (error) {
      if (error instanceof WireError) return undefined
      throw error
    }
  }

  private contextOf(region: metapb.Region, peer: metapb.Peer): kvrpcpb.Context {
    return kvrpcpb.Context.create({ ...this.options.context, regionId: region.id, regionEpoch: epochOf(region), peer })
  }

  /** The index of the last entry that starts at or before `key`; -1 if there is none. */
  private lastFrom(key: Uint8Array): number {
    return (
      firstNotBelow(this.entries.length, (at) => compareBytes((this.entries[at] as CachedRegion).start, key) <= 0) - 1
    )
  }

  /** The index of the first entry that overlaps the range, or the index at which the range would be inserted. */
  private firstOverlap(start: Uint8Array, end: Uint8Array): number {
    const index = Math.max(0, this.lastFrom(start))
    const entry = this.entries[index]
    if (entry === undefined) return index
    const later = compareBytes(entry.start, start) > 0 || rangesOverlap(start, end, entry.start, entry.end)
    return later ? index : index + 1
  }

  /** Second-chance eviction: clears the mark of used entries, and drops the first one without a mark. */
  private evict(keep: CachedRegion): void {
    for (let passed = 0; passed <= 2 * this.entries.length; passed++) {
      if (this.hand >= this.entries.length) this.hand = 0
      const entry = this.entries[this.hand] as CachedRegion
      if (entry !== keep && !entry.used) {
        this.remove(entry)
        return
      }
      entry.used = false
      this.hand++
    }
  }
}

/**
 * Returns the named leader if it is a peer of the region, and otherwise the first voter. If that guess is wrong, the
 * store answers NotLeader.
 */
const leaderOf = (region: metapb.Region, leader: metapb.Peer | undefined): metapb.Peer | undefined => {
  const named = leader === undefined ? undefined : findPeer(region, leader.storeId)
  const peer = named ?? region.peers.find((peer) => !isLearner(peer)) ?? region.peers[0]
  return peer === undefined ? undefined : { ...peer }
}

/**
 * Compares epochs, and returns a negative number if `a` is older. The version decides. `confVer` only orders two states
 * of the same region.
 */
const compareEpochs = (a: metapb.Region, b: metapb.Region): number => {
  const byVersion = epochOf(a).version - epochOf(b).version
  return byVersion !== 0 || a.id !== b.id ? byVersion : epochOf(a).confVer - epochOf(b).confVer
}

const copyRegion = (region: metapb.Region): metapb.Region => ({
  ...region,
  startKey: new Uint8Array(region.startKey),
  endKey: new Uint8Array(region.endKey),
  peers: region.peers.map((peer) => ({ ...peer }))
})

export const holds = (entry: CachedRegion, key: Uint8Array): boolean => keyInRange(key, entry.start, entry.end)
