/** Sets of keys, made of ranges: a key or a range is found by binary search. */

import { compareBytes, compareEnds, EMPTY, firstNotBelow, type KeyRange } from "@reefkv/wire"

export class KeyRanges {
  /**
   * The ranges in ascending order. They neither overlap nor touch, so the set contains a queried range only if a single
   * entry covers that range completely.
   */
  private readonly ranges: ReadonlyArray<KeyRange>

  constructor(ranges: ReadonlyArray<KeyRange>) {
    const merged: Array<KeyRange> = []
    for (const next of ranges.toSorted((a, b) => compareBytes(a.start, b.start))) {
      const last = merged.at(-1)
      if (last === undefined || (last.end.length > 0 && compareBytes(next.start, last.end) > 0)) merged.push(next)
      else if (compareEnds(next.end, last.end) > 0) merged[merged.length - 1] = { start: last.start, end: next.end }
    }
    this.ranges = merged
  }

  hasKey(key: Uint8Array): boolean {
    const found = this.startingBefore(key)
    return found !== undefined && (found.end.length === 0 || compareBytes(key, found.end) < 0)
  }

  hasRange({ end, start }: KeyRange): boolean {
    return this.hasKey(start) && compareEnds(end, this.startingBefore(start)?.end ?? EMPTY) <= 0
  }

  hasPartOf({ end, start }: KeyRange): boolean {
    const isBefore = (key: Uint8Array, bound: Uint8Array): boolean => bound.length === 0 || compareBytes(key, bound) < 0
    return this.ranges.some((own) => isBefore(own.start, end) && isBefore(start, own.end))
  }

  /** The last range that starts at `key` or before it. */
  private startingBefore(key: Uint8Array): KeyRange | undefined {
    const { ranges } = this
    return ranges[firstNotBelow(ranges.length, (at) => compareBytes((ranges[at] as KeyRange).start, key) <= 0) - 1]
  }
}
