/**
 * The initialised regions of a store, by range. Uninitialised peers have no range and are not in this map.
 *
 * Regions are immutable values: a change of range or membership replaces the value. The store's loop does that in the
 * synchronous step in which it publishes the engine batch with the region states, so other fibers always read matching data.
 */

import {
  compareBytes,
  compareEnds,
  equalBytes,
  firstNotBelow,
  formatRegion,
  freezeRegion,
  type metapb,
  regionContains
} from "@reefkv/wire"

/** Removes empty keys and duplicates from a sorted list of keys. */
export const distinctKeys = (keys: ReadonlyArray<Uint8Array>): ReadonlyArray<Uint8Array> =>
  keys.filter((key, i) => key.length > 0 && (i === 0 || !equalBytes(key, keys[i - 1]!)))

export class RegionMap {
  /** Ascending by start key; ranges do not overlap. */
  private readonly byStart: Array<metapb.Region> = []
  private cachedBoundaries: ReadonlyArray<Uint8Array> | undefined

  get size(): number {
    return this.byStart.length
  }
  /** Ascending by start key. */
  all(): ReadonlyArray<metapb.Region> {
    return this.byStart
  }

  /** The keys at which regions start or end, ascending. */
  boundaries(): ReadonlyArray<Uint8Array> {
    this.cachedBoundaries ??= distinctKeys(this.byStart.flatMap(({ endKey, startKey }) => [startKey, endKey]))
    return this.cachedBoundaries
  }

  byKey(key: Uint8Array): metapb.Region | undefined {
    const at = this.lastAtOrBefore(key)
    if (at < 0) return undefined
    const region = this.byStart[at]!
    return regionContains(region, key) ? region : undefined
  }

  /** The left neighbour of a region that starts at `key`. */
  endingAt(key: Uint8Array): metapb.Region | undefined {
    let at = this.lastAtOrBefore(key)
    if (at >= 0 && compareBytes(this.byStart[at]!.startKey, key) === 0) at--
    const region = this.byStart[at]
    return region !== undefined && equalBytes(region.endKey, key) ? region : undefined
  }

  /** Every region that shares a key with `[start, end)`, ascending. */
  overlapping(start: Uint8Array, end: Uint8Array): Array<metapb.Region> {
    const found: Array<metapb.Region> = []
    let at = Math.max(0, this.lastAtOrBefore(start))
    for (; at < this.byStart.length; at++) {
      const region = this.byStart[at]!
      if (end.length > 0 && compareBytes(region.startKey, end) >= 0) break
      if (region.endKey.length === 0 || compareBytes(region.endKey, start) > 0) found.push(region)
    }
    return found
  }

  /**
   * Removes and adds regions. `removed` must be the very objects that are in this map. Throws if an added region
   * overlaps a remaining region, because two peers of this store would then write the same keys.
   */
  replace(removed: ReadonlyArray<metapb.Region>, added: ReadonlyArray<metapb.Region>): void {
    this.cachedBoundaries = undefined
    for (const region of removed) this.remove(region)
    for (const region of added) this.insert(region)
  }

  private remove(region: metapb.Region): void {
    const at = this.lastAtOrBefore(region.startKey)
    if (this.byStart[at] !== region) throw new Error(`${formatRegion(region)} is not in the map of ranges`)
    this.byStart.splice(at, 1)
  }

  private insert(region: metapb.Region): void {
    const overlap = this.overlapping(region.startKey, region.endKey)
    if (overlap.length > 0) {
      throw new Error(`${formatRegion(region)} overlaps ${formatRegion(overlap[0]!)} on the same store`)
    }
    // Make the region immutable, because readers keep references to it.
    freezeRegion(region)
    this.byStart.splice(this.lastAtOrBefore(region.startKey) + 1, 0, region)
  }

  /** Position of the last region that starts at or before `key`, or -1. */
  private lastAtOrBefore(key: Uint8Array): number {
    return firstNotBelow(this.byStart.length, (at) => compareBytes(this.byStart[at]!.startKey, key) <= 0) - 1
  }

  /** Throws if ranges overlap or are empty. Slow: for tests and the simulator. */
  invariants(): void {
    for (let i = 0; i < this.byStart.length; i++) {
      const region = this.byStart[i]!
      if (region.endKey.length > 0 && compareBytes(region.startKey, region.endKey) >= 0) {
        throw new Error(`${formatRegion(region)} has an empty range`)
      }
      const next = this.byStart[i + 1]
      if (next !== undefined && compareEnds(region.endKey, next.startKey) > 0) {
        throw new Error(`${formatRegion(region)} overlaps ${formatRegion(next)}`)
      }
    }
  }
}
