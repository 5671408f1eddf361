/**
 * Regions ordered by start key, without overlaps: a sorted array with binary search. There can be gaps after a split or a
 * restart, until the missing heartbeats arrive.
 *
 * An array is fast enough: most heartbeats replace one element with the same range, and a split moves the following
 * elements by one, which copies 8 bytes per region.
 */

import { firstNotBelow } from "@reefkv/wire"
import type { RegionInfo } from "./RegionInfo.ts"

/** An empty end key is +∞. */
export const keyBeforeEnd = (key: Uint8Array, endKey: Uint8Array): boolean =>
  endKey.length === 0 || Buffer.compare(key, endKey) < 0

export class RegionTree {
  private readonly regions: Array<RegionInfo> = []

  get size(): number {
    return this.regions.length
  }

  /** The region that contains the key. */
  find(key: Uint8Array): RegionInfo | undefined {
    const region = this.regions[this.firstAfter(key) - 1]
    return region !== undefined && keyBeforeEnd(key, region.meta.endKey) ? region : undefined
  }

  /**
   * Returns the region directly before the region that contains `key`. Returns undefined if either of the two is not
   * known.
   */
  findPrevious(key: Uint8Array): RegionInfo | undefined {
    const current = this.find(key)
    if (current === undefined) return undefined
    const previous = this.regions[this.firstAfter(current.meta.startKey) - 2]
    return previous !== undefined && Buffer.compare(previous.meta.endKey, current.meta.startKey) === 0
      ? previous
      : undefined
  }

  /** All regions that overlap `[startKey, endKey)`, in order. */
  overlaps(startKey: Uint8Array, endKey: Uint8Array): Array<RegionInfo> {
    return this.scan(startKey, endKey, Number.POSITIVE_INFINITY)
  }

  /** The first `limit` regions that overlap `[startKey, endKey)`, in order. */
  scan(startKey: Uint8Array, endKey: Uint8Array, limit: number): Array<RegionInfo> {
    const found: Array<RegionInfo> = []
    if (endKey.length > 0 && Buffer.compare(startKey, endKey) >= 0) return found
    let at = this.firstAfter(startKey)
    const before = this.regions[at - 1]
    if (before !== undefined && keyBeforeEnd(startKey, before.meta.endKey)) at -= 1
    for (; at < this.regions.length && found.length < limit; at++) {
      const region = this.regions[at]!
      if (!keyBeforeEnd(region.meta.startKey, endKey)) break
      found.push(region)
    }
    return found
  }

  /** Adds the region. Removes and returns all regions that overlap it, including an older value of the same region. */
  put(region: RegionInfo): Array<RegionInfo> {
    const { startKey, endKey } = region.meta
    if (endKey.length > 0 && Buffer.compare(startKey, endKey) >= 0) {
      throw new Error(`RegionTree.put: region ${region.meta.id} has an empty range`)
    }
    const evicted = this.overlaps(startKey, endKey)
    const at = evicted.length > 0 ? this.indexOf(evicted[0]!) : this.firstAfter(startKey)
    this.regions.splice(at, evicted.length, region)
    return evicted
  }

  /** Removes exactly this object. Returns false if the tree does not contain it. */
  remove(region: RegionInfo): boolean {
    const at = this.firstAfter(region.meta.startKey) - 1
    if (this.regions[at] !== region) return false
    this.regions.splice(at, 1)
    return true
  }

  /** `count` regions from position `from`, in order. */
  slice(from: number, count: number): Array<RegionInfo> {
    return this.regions.slice(from, from + count)
  }

  /** Position of the first region whose start key is above `key`. */
  private firstAfter(key: Uint8Array): number {
    return firstNotBelow(this.regions.length, (at) => Buffer.compare(this.regions[at]!.meta.startKey, key) <= 0)
  }

  private indexOf(region: RegionInfo): number {
    const at = this.firstAfter(region.meta.startKey) - 1
    if (this.regions[at] !== region) throw new Error(`RegionTree: region ${region.meta.id} is not at its start key`)
    return at
  }
}
