/**
 * All known regions, indexed by id, by key and by store. When a newer region overlaps an older region, the older region
 * is removed from all three indexes. A lookup by its id then returns undefined, not the region that has taken over its
 * range.
 */
import { isLearner, type metapb, type RegionId, type StoreId } from "@reefkv/wire"
import { loadOf } from "./load.ts"
import { covers, type RegionInfo, regionScoreOf } from "./RegionInfo.ts"
import { RegionTree } from "./RegionTree.ts"

/** A set of ids that can also return the id at a position, in constant time. The order is arbitrary. */
export class IdSet {
  private readonly ids: Array<number> = []
  private readonly positions = new Map<number, number>()

  get size(): number {
    return this.ids.length
  }
  at(position: number): number | undefined {
    return this.ids[position]
  }
  [Symbol.iterator](): Iterator<number> {
    return this.ids.values()
  }
  has(id: number): boolean {
    return this.positions.has(id)
  }
  add(id: number): void {
    if (this.positions.has(id)) return
    this.positions.set(id, this.ids.length)
    this.ids.push(id)
  }
  delete(id: number): void {
    const position = this.positions.get(id)
    if (position === undefined) return
    const last = this.ids.pop()!
    this.positions.delete(id)
    if (last !== id) {
      this.ids[position] = last
      this.positions.set(last, position)
    }
  }
}

/** The regions with a replica on one store, by the replica's role. A pending replica is also a follower or learner. */
export interface StoreRegions {
  readonly leaders: IdSet
  readonly followers: IdSet
  readonly learners: IdSet
  readonly pending: IdSet
  leaderBytes: number
  regionBytes: number
  /** Sum of `regionScoreOf`. */
  regionScore: number
  /**
   * `leaderLoad` sums the load of the regions that the store leads, and `writeLoad` the writes of all its replicas. See
   * load.ts.
   */
  leaderLoad: number
  writeLoad: number
}

const emptyStoreRegions = (): StoreRegions => ({
  leaders: new IdSet(),
  followers: new IdSet(),
  learners: new IdSet(),
  pending: new IdSet(),
  leaderBytes: 0,
  regionBytes: 0,
  regionScore: 0,
  leaderLoad: 0,
  writeLoad: 0
})
const noRegions = emptyStoreRegions()

export const regionCountOf = (regions: StoreRegions): number =>
  regions.leaders.size + regions.followers.size + regions.learners.size

/** How many merges `heirOf` remembers. A heartbeat can be late by seconds, and far fewer merges happen in that time. */
const heirsMax = 1_024

export class Regions {
  readonly tree = new RegionTree()
  private readonly byId = new Map<RegionId, RegionInfo>()
  private readonly byStore = new Map<StoreId, StoreRegions>()
  /** The regions with any load. */
  readonly busy = new Set<RegionInfo>()
  private readonly heirs = new Map<RegionId, metapb.Region>()
  private reported = 0

  get size(): number {
    return this.byId.size
  }
  /** Number of regions with a heartbeat since the start. */
  get reportedCount(): number {
    return this.reported
  }
  get(id: RegionId): RegionInfo | undefined {
    return this.byId.get(id)
  }
  all(): IterableIterator<RegionInfo> {
    return this.byId.values()
  }
  /** Returns the region into which region `id` was recently merged, as it was right after the merge. */
  heirOf(id: RegionId): metapb.Region | undefined {
    return this.heirs.get(id)
  }
  forgetMerges(): void {
    this.heirs.clear()
  }
  onStore(storeId: StoreId): Readonly<StoreRegions> {
    return this.byStore.get(storeId) ?? noRegions
  }

  /** Replaces the region's older value. Removes and returns all other regions that overlap it. */
  put(region: RegionInfo): Array<RegionInfo> {
    const old = this.byId.get(region.meta.id)
    // Usually the range is unchanged, and `replaced` then includes the region's old value.
    const replaced = this.tree.put(region)
    if (old !== undefined) {
      if (!replaced.includes(old) && !this.tree.remove(old)) {
        throw new Error(`Regions: region ${old.meta.id} is in the id map but not in the tree`)
      }
      this.forget(old)
    }
    const evicted = replaced.filter((loser) => loser !== old)
    for (const loser of evicted) {
      this.forget(loser)
      if (old !== undefined && covers(region.meta, loser.meta)) this.heirs.set(loser.meta.id, region.meta)
    }
    while (this.heirs.size > heirsMax) this.heirs.delete(this.heirs.keys().next().value!)
    this.byId.set(region.meta.id, region)
    this.index(region, 1)
    return evicted
  }

  private forget(region: RegionInfo): void {
    this.byId.delete(region.meta.id)
    this.index(region, -1)
  }

  private index(region: RegionInfo, sign: 1 | -1): void {
    const id = region.meta.id
    if (region.reported) this.reported += sign
    if (sign === -1) this.busy.delete(region)
    else if (loadOf(region) > 0) this.busy.add(region)
    for (const peer of region.meta.peers) {
      const at = this.storeRegions(peer.storeId)
      const set = setOf(at, region, peer)
      if (sign === 1) set.add(id)
      else set.delete(id)
      at.regionBytes += sign * region.approximateBytes
      at.regionScore += sign * regionScoreOf(region)
      at.writeLoad += sign * region.writeLoad
      if (set !== at.leaders) continue
      at.leaderBytes += sign * region.approximateBytes
      at.leaderLoad += sign * loadOf(region)
    }
    for (const peer of region.pendingPeers) {
      const pending = this.storeRegions(peer.storeId).pending
      if (sign === 1) pending.add(id)
      else pending.delete(id)
    }
  }

  private storeRegions(storeId: StoreId): StoreRegions {
    return this.byStore.getOrInsertComputed(storeId, emptyStoreRegions)
  }

  /** Compares the three indexes, for tests and the simulator. */
  invariants(): ReadonlyArray<string> {
    const broken: Array<string> = []
    const inOrder = this.tree.slice(0, this.tree.size)
    if (inOrder.length !== this.byId.size) broken.push(`tree holds ${inOrder.length} regions, id map ${this.byId.size}`)
    inOrder.forEach((region, at) => {
      if (this.byId.get(region.meta.id) !== region) broken.push(`region ${region.meta.id} differs in tree and id map`)
      const next = inOrder[at + 1]
      if (
        next !== undefined &&
        (region.meta.endKey.length === 0 || Buffer.compare(region.meta.endKey, next.meta.startKey) > 0)
      ) {
        broken.push(`regions ${region.meta.id} and ${next.meta.id} overlap`)
      }
    })
    let replicas = 0
    for (const region of inOrder) {
      replicas += region.meta.peers.length
      for (const peer of region.meta.peers) {
        if (!setOf(this.onStore(peer.storeId), region, peer).has(region.meta.id)) {
          broken.push(`region ${region.meta.id} is missing in the index of store ${peer.storeId}`)
        }
      }
    }
    let indexed = 0
    for (const at of this.byStore.values()) indexed += regionCountOf(at)
    if (indexed !== replicas) broken.push(`store indexes hold ${indexed} replicas, regions have ${replicas}`)
    return broken
  }
}

const setOf = (at: StoreRegions, region: RegionInfo, peer: metapb.Peer): IdSet =>
  region.leader?.id === peer.id ? at.leaders : isLearner(peer) ? at.learners : at.followers
