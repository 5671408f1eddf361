/**
 * The regions of this store: its peers by region id, and which region covers which key. Only this class adds, changes or
 * removes a region here. Each call is one synchronous step for readers outside the loop: it changes both maps and the peer,
 * emits the event, and calls the observers.
 *
 * A peer that was created by a message has no range yet: it is in the map of peers only.
 */
import type { WriteBatch } from "@reefkv/engine"
import { findPeerById, type metapb, type RegionId, type raft_serverpb } from "@reefkv/wire"
import { notifyOfChange, type RegionChange, type RegionObserver, type SafePoint } from "../contract/RegionObserver.ts"
import type { StoreEvent } from "../contract/StoreEvent.ts"
import type { DestroyCause } from "./Lifecycle.ts"
import type { Peer } from "./Peer.ts"
import { RegionMap } from "./regionMap.ts"

type CreateCause = Extract<StoreEvent, { type: "RegionCreated" }>["cause"]

export class Regions {
  private readonly byId = new Map<RegionId, Peer>()
  private readonly ranges = new RegionMap()
  private readonly observers: Array<RegionObserver> = []
  private readonly emit: (event: StoreEvent) => void
  private readonly assertInLoop: () => void

  /** `assertInLoop` throws if the caller is not the store's loop. */
  constructor(emit: (event: StoreEvent) => void, assertInLoop: () => void) {
    this.emit = emit
    this.assertInLoop = assertInLoop
  }

  get peers(): ReadonlyMap<RegionId, Peer> {
    return this.byId
  }
  /** The number of regions that have a range here, which excludes uninitialised peers. */
  get size(): number {
    return this.ranges.size
  }
  /** Returns the region, or undefined if it has no initialised peer here. */
  get(regionId: RegionId): metapb.Region | undefined {
    const peer = this.byId.get(regionId)
    return peer?.isInitialized ? peer.region : undefined
  }
  /** Ascending by start key. */
  all(): ReadonlyArray<metapb.Region> {
    return this.ranges.all()
  }
  boundaries(): ReadonlyArray<Uint8Array> {
    return this.ranges.boundaries()
  }
  byKey(key: Uint8Array): metapb.Region | undefined {
    return this.ranges.byKey(key)
  }
  endingAt(key: Uint8Array): metapb.Region | undefined {
    return this.ranges.endingAt(key)
  }
  overlapping(start: Uint8Array, end: Uint8Array): Array<metapb.Region> {
    return this.ranges.overlapping(start, end)
  }

  observe(observer: RegionObserver): void {
    this.observers.push(observer)
    for (const [regionId, { seen }] of this.byId) {
      if (seen.ledTerm !== 0) observer.onRole?.(regionId, { isLeader: true, term: seen.ledTerm })
    }
  }

  add(peer: Peer, cause: CreateCause): void {
    this.assertInLoop()
    if (this.byId.has(peer.regionId)) throw new Error(`region ${peer.regionId} has a peer on this store already`)
    if (peer.isInitialized) this.ranges.replace([], [peer.region])
    this.onAdded(peer, cause)
  }

  /** Replaces the peer by another one of the same region and range, which starts again from the state on disk. */
  restart(old: Peer, peer: Peer): void {
    this.assertInLoop()
    old.life.destroy()
    if (old.seen.ledTerm !== 0) this.onRole(old.regionId, false, old.seen.ledTerm)
    this.replaceRange(old.regionId, [peer.region])
    this.byId.set(peer.regionId, peer)
    this.notify({ type: "replaced", regionId: peer.regionId, region: peer.region })
  }

  /**
   * Replaces the peer's region metadata after a conf change, a snapshot or a step of a merge. The source of a committed
   * merge must be removed first.
   */
  change(peer: Peer, region: metapb.Region, type: "members" | "replaced" | "epoch" | "grown"): void {
    this.assertInLoop()
    this.replaceRange(peer.regionId, [region])
    this.setRegion(peer, region, peer.isInitialized ? type : "created")
  }

  /** `region` is the parent after the split. A child replaces the uninitialised peer of its region, if there is one. */
  split(parent: Peer, region: metapb.Region, children: ReadonlyArray<Peer>): void {
    this.assertInLoop()
    this.replaceRange(parent.regionId, [region, ...children.map((child) => child.region)])
    this.setRegion(parent, region, "shrunk")
    for (const child of children) this.onAdded(child, "split")
  }

  remove(peer: Peer, cause: DestroyCause): void {
    this.assertInLoop()
    peer.life.destroy()
    this.replaceRange(peer.regionId, [])
    this.byId.delete(peer.regionId)
    const { id: peerId, regionId, storeId } = { ...peer.meta, regionId: peer.regionId }
    this.emit({ type: "RegionDestroyed", storeId, regionId, peerId, cause })
    this.notify({ type: "removed", regionId })
  }

  onRole(regionId: RegionId, isLeader: boolean, term: number): void {
    for (const observer of this.observers) observer.onRole?.(regionId, { isLeader, term })
  }

  onSafePoints(points: ReadonlyArray<SafePoint>): void {
    for (const observer of this.observers) observer.onSafePoints?.(points)
  }

  deletedRangeIn(region: metapb.Region): raft_serverpb.DeletedRange | undefined {
    return this.observers.flatMap((observer) => observer.deletedRangeIn?.(region) ?? [])[0]
  }

  onDeletedRange(range: raft_serverpb.DeletedRange, batch: WriteBatch): void {
    for (const observer of this.observers) observer.onDeletedRange?.(range, batch)
  }

  /** Returns false if an observer delays the replica read. That observer calls `askAgain` later. */
  allowsReplicaRead(regionId: RegionId, ts: bigint, askAgain: () => void, isGiven = false): boolean {
    return this.observers.every((observer) => observer.onReplicaRead?.(regionId, ts, askAgain, isGiven) ?? true)
  }

  /**
   * Replaces the region's range by the ranges of `added`. Call it before the peer is changed or removed, because the
   * old range is read from the peer.
   */
  private replaceRange(regionId: RegionId, added: ReadonlyArray<metapb.Region>): void {
    const old = this.get(regionId)
    this.ranges.replace(old === undefined ? [] : [old], added)
  }
  private onAdded(peer: Peer, cause: CreateCause): void {
    const { id: peerId, storeId } = peer.meta
    this.byId.set(peer.regionId, peer)
    this.emit({ type: "RegionCreated", storeId, regionId: peer.regionId, peerId, cause })
    if (peer.isInitialized) this.notify({ type: "created", regionId: peer.regionId, region: peer.region })
  }
  private setRegion(peer: Peer, region: metapb.Region, type: Exclude<RegionChange["type"], "removed">): void {
    peer.region = region
    // If the region no longer lists this peer, keep the old `meta`: the peer was removed, and is destroyed in the same
    // step.
    peer.meta = findPeerById(region, peer.id) ?? peer.meta
    this.notify({ type, regionId: peer.regionId, region })
  }
  private notify(change: RegionChange): void {
    for (const observer of this.observers) notifyOfChange(observer, change)
  }

  /** Throws if peers, regions and ranges do not match. Slow: for tests and the simulator. */
  invariants(): void {
    this.ranges.invariants()
    for (const [regionId, peer] of this.byId) {
      if (peer.regionId !== regionId) throw new Error(`the peer of region ${peer.regionId} is filed under ${regionId}`)
      if (peer.destroyed) throw new Error(`region ${regionId}: a destroyed peer is in the map`)
      if (peer.isInitialized && this.ranges.byKey(peer.region.startKey) !== peer.region) {
        throw new Error(`region ${regionId}: the peer's region is not the one in the map of ranges`)
      }
      peer.invariants()
    }
    for (const region of this.ranges.all()) {
      if (this.get(region.id) !== region) throw new Error(`region ${region.id} has a range and no peer with that range`)
    }
  }
}
