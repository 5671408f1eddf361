/**
 * Implements range deletes, because the RocksDB binding has no range delete that can be part of a batch. A range delete
 * does not read or write the rows of its range: it only stores a range tombstone.
 *
 * Each row has a stamp, which is the number of range deletes before the row was written. A row is dead if a range
 * tombstone covers its key and has a higher number than the row's stamp. Reads skip dead rows. The sweeper (Sweeper.ts)
 * deletes them a few at a time, and finally deletes the tombstone.
 *
 *     1. put a, put b     stamps 0, 0
 *     2. delete [a, c)    tombstone [a, c), number 1
 *     3. put b            stamp 1: b is alive, a is dead
 *
 * The range tombstones of a family do not overlap, because a new tombstone has the highest number and replaces what it
 * covers. The list of tombstones is immutable, so that each snapshot can keep its own version.
 */
import { successor } from "@reefkv/engine"

export interface RangeTombstone {
  readonly start: Uint8Array
  /** The exclusive end. An empty key means the end of the family. */
  readonly end: Uint8Array
  readonly number: number
  readonly refilled: Refilled
}

/**
 * The lowest and highest key that were put into a tombstone's range after the range delete. All rows of the range
 * outside these bounds are dead, so a scan can skip them. The bounds may be wider than necessary, because they are
 * shared with snapshots and between the parts of a split range.
 */
export interface Refilled {
  low: Uint8Array | undefined
  /** Empty if unknown, for example after the engine starts. */
  high: Uint8Array
}

const noKey = new Uint8Array(0)
export const compare = (a: Uint8Array, b: Uint8Array): number => Buffer.compare(a, b)
/** True if `key` is below the end of a range, whose empty end is +∞. */
const isBelow = (key: Uint8Array, end: Uint8Array): boolean => end.length === 0 || compare(key, end) < 0
export const isEmpty = (start: Uint8Array, end: Uint8Array): boolean => !isBelow(start, end)

const nothingRefilled = (): Refilled => ({ low: undefined, high: noKey })
export const maybeRefilled = (): Refilled => ({ low: noKey, high: noKey })

export class RangeTombstones {
  /** Sorted, without overlaps. No tombstone is empty, so no two have the same start, which is the key of their records. */
  readonly list: ReadonlyArray<RangeTombstone>

  constructor(list: ReadonlyArray<RangeTombstone>) {
    this.list = list
  }

  /** The range tombstone that covers the key. */
  at(key: Uint8Array): RangeTombstone | undefined {
    const range = this.list[this.firstEndingAfter(key)]
    return range !== undefined && compare(range.start, key) <= 0 ? range : undefined
  }

  /** True if a range tombstone overlaps `[start, end)`. */
  touches(start: Uint8Array, end: Uint8Array): boolean {
    const range = this.list[this.firstEndingAfter(start)]
    return range !== undefined && isBelow(range.start, end)
  }

  /** The list after deleting `[start, end)`. */
  with(start: Uint8Array, end: Uint8Array, number: number): RangeTombstones {
    if (isEmpty(start, end)) return this
    const added: RangeTombstone = { start, end, number, refilled: nothingRefilled() }
    return this.replace(start, end, [added])
  }

  /**
   * Returns the list after the rows of `range` before `from` have been swept. If `from` is undefined, the whole range
   * has been swept.
   */
  swept(range: RangeTombstone, from: Uint8Array | undefined): RangeTombstones {
    const isDone = from === undefined || isEmpty(from, range.end)
    return this.replace(range.start, range.end, isDone ? [] : [{ ...range, start: from }])
  }

  private replace(start: Uint8Array, end: Uint8Array, by: ReadonlyArray<RangeTombstone>): RangeTombstones {
    const from = this.firstEndingAfter(start)
    let to = from
    const left: Array<RangeTombstone> = []
    const right: Array<RangeTombstone> = []
    while (to < this.list.length && isBelow(this.list[to]!.start, end)) {
      const old = this.list[to++]!
      if (compare(old.start, start) < 0) left.push({ ...old, end: start })
      if (end.length > 0 && (old.end.length === 0 || compare(end, old.end) < 0)) right.push({ ...old, start: end })
    }
    return new RangeTombstones([...this.list.slice(0, from), ...left, ...by, ...right, ...this.list.slice(to)])
  }

  private firstEndingAfter(key: Uint8Array): number {
    let low = 0
    let high = this.list.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (isBelow(key, this.list[middle]!.end)) high = middle
      else low = middle + 1
    }
    return low
  }
}

/** Records a put into the range of a tombstone. */
export const notePut = ({ refilled }: RangeTombstone, key: Uint8Array): void => {
  if (refilled.low === undefined) {
    refilled.low = key
    refilled.high = key
    return
  }
  if (compare(key, refilled.low) < 0) refilled.low = key
  if (refilled.high.length > 0 && compare(key, refilled.high) > 0) refilled.high = key
}

/**
 * Returns the bound to which a scan can skip from the dead row `key` without missing a live row. The bound is the next
 * start of a forward scan, or the next exclusive end of a reverse scan. Returns undefined if the scan must continue
 * with the next row.
 */
export const jumpOver = (range: RangeTombstone, key: Uint8Array, reverse: boolean): Uint8Array | undefined => {
  const { high, low } = range.refilled
  const isAbove = low !== undefined && high.length > 0 && compare(key, high) > 0
  const isUnder = low !== undefined && compare(key, low) < 0
  // The refilled keys may lie outside of this range, if the range is a part of a larger one.
  if (reverse) {
    if (low === undefined || isUnder || (isAbove && compare(high, range.start) < 0)) return range.start
    return isAbove ? successor(high) : undefined
  }
  if (low === undefined || isAbove || (isUnder && !isBelow(low, range.end))) return range.end
  return isUnder ? low : undefined
}
