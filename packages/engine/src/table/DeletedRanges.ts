/** Key ranges that were deleted: ascending, disjoint and not adjacent. Immutable, so that a snapshot can keep it. */
import { compareBytes } from "../tree/node.ts"

export interface DeletedRange {
  readonly start: Uint8Array
  /** The exclusive end, or undefined for +∞. */
  readonly end: Uint8Array | undefined
}

const endsBefore = (range: DeletedRange, key: Uint8Array): boolean =>
  range.end !== undefined && compareBytes(range.end, key) < 0

export class DeletedRanges {
  static readonly none = new DeletedRanges([])
  readonly ranges: ReadonlyArray<DeletedRange>

  constructor(ranges: ReadonlyArray<DeletedRange>) {
    this.ranges = ranges
  }

  get count(): number {
    return this.ranges.length
  }

  /** Returns a new set that also contains `[start, end)`, which must not be empty. */
  with(start: Uint8Array, end: Uint8Array | undefined): DeletedRanges {
    let joined: DeletedRange = { start, end }
    const before: Array<DeletedRange> = []
    const after: Array<DeletedRange> = []
    for (const range of this.ranges) {
      if (endsBefore(range, start)) before.push(range)
      else if (end !== undefined && compareBytes(end, range.start) < 0) after.push(range)
      else {
        joined = {
          start: compareBytes(range.start, joined.start) < 0 ? range.start : joined.start,
          end:
            range.end === undefined || joined.end === undefined
              ? undefined
              : compareBytes(range.end, joined.end) > 0
                ? range.end
                : joined.end
        }
      }
    }
    return new DeletedRanges([...before, joined, ...after])
  }

  has(key: Uint8Array): boolean {
    return this.at(key) !== undefined
  }

  at(key: Uint8Array): DeletedRange | undefined {
    const range = this.ranges[this.firstFrom(key)]
    return range !== undefined && compareBytes(range.start, key) <= 0 ? range : undefined
  }

  /** True if a deleted range may overlap `[start, end)`. */
  meets(start: Uint8Array, end: Uint8Array | undefined): boolean {
    const range = this.ranges[this.firstFrom(start)]
    return range !== undefined && (end === undefined || compareBytes(range.start, end) < 0)
  }

  /** The first range that ends after `key`. */
  firstAfter(key: Uint8Array): DeletedRange | undefined {
    return this.ranges[this.firstFrom(key)]
  }

  /** The last range that starts before `key`. An undefined `key` is +∞. */
  lastBefore(key: Uint8Array | undefined): DeletedRange | undefined {
    if (key === undefined) return this.ranges.at(-1)
    const at = this.firstFrom(key)
    const range = this.ranges[at]
    return range !== undefined && compareBytes(range.start, key) < 0 ? range : this.ranges[at - 1]
  }

  /** Index of the first range that ends after `key`. */
  private firstFrom(key: Uint8Array): number {
    let low = 0
    let high = this.ranges.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const { end } = this.ranges[middle]!
      if (end !== undefined && compareBytes(end, key) <= 0) low = middle + 1
      else high = middle
    }
    return low
  }
}
