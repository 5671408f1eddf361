/** A set of key ranges whose stored keys may be lost or wrong. All keys outside these ranges are known to be right. */

import { compareBytes, compareEnds, firstNotBelow, keyInRange, rangesOverlap } from "@reefkv/wire"
import type { Range } from "../../format/layout.ts"

export class Suspects {
  /** The ranges, sorted by start. No range lies inside another, so their ends are sorted too. */
  private readonly ranges: Array<Range> = []

  /** `ranges` must be sorted by start. An empty end means unbounded. */
  constructor(ranges: ReadonlyArray<Range>) {
    for (const range of ranges) {
      const last = this.ranges.at(-1)
      if (last === undefined || compareEnds(range.end, last.end) > 0) this.ranges.push(range)
    }
  }

  readonly has = (key: Uint8Array): boolean => {
    const { ranges } = this
    const range = ranges[firstNotBelow(ranges.length, (at) => compareBytes(ranges[at]!.start, key) <= 0) - 1]
    return range !== undefined && keyInRange(key, range.start, range.end)
  }

  /**
   * Narrows a range to the part from its first suspect key to its last. Returns undefined if the range has no suspect
   * key.
   */
  readonly within = ({ end, start }: Range): Range | undefined => {
    const inside = this.ranges.filter((range) => rangesOverlap(range.start, range.end, start, end))
    const [first, last] = [inside[0]?.start, inside.at(-1)?.end]
    if (first === undefined || last === undefined) return undefined
    return { start: compareBytes(first, start) > 0 ? first : start, end: compareEnds(last, end) < 0 ? last : end }
  }
}
