/**
 * An index of the newest write of each key in one column family, sorted by key. It is a two-level tree: a list of
 * sorted leaves. Two levels are enough, because a memtable has at most a few million keys. Keys are never removed, so
 * snapshots can read the same leaves.
 */
import type { RowCursor } from "../RowCursor.ts"
import { compareBytes } from "../tree/node.ts"
import { noWrite, type Write, type Writes } from "./Writes.ts"

const leafSizeMax = 128

export class SortedWrites {
  readonly writes: Writes
  readonly leaves: Array<Array<Write>> = [[]]
  /** The first key of each leaf but the first. */
  private readonly bounds: Array<Write> = []
  /** Number of keys. */
  count = 0

  constructor(writes: Writes) {
    this.writes = writes
  }

  /**
   * Returns the key's value as of position `end` in `writes`. The result is `deleted` for a deletion, and undefined if
   * the memtable did not have the key then.
   */
  get(key: Uint8Array, end: Write): Uint8Array | undefined {
    if (this.count === 0) return undefined
    const { writes } = this
    const wanted = writes.stage(key)
    const leaf = this.leaves[this.leafOf(wanted)]!
    const at = this.search(leaf, wanted)
    const write = at < 0 ? noWrite : writes.before(leaf[at]!, end)
    return write === noWrite ? undefined : writes.value(write)
  }

  /** Adds a write of `key`. See `Writes.add` for the meaning of `value`. */
  put(key: Uint8Array, value: Uint8Array | undefined): void {
    const write = this.writes.stage(key)
    const index = this.leafOf(write)
    const leaf = this.leaves[index]!
    const at = this.search(leaf, write)
    this.writes.add(value, at < 0 ? noWrite : leaf[at]!)
    if (at >= 0) {
      leaf[at] = write
      return
    }
    // Insert with a loop, because `splice` allocates an array for its result and is slower.
    for (let to = leaf.push(write) - 1; to > ~at; to--) leaf[to] = leaf[to - 1]!
    leaf[~at] = write
    this.count++
    if (leaf.length < leafSizeMax) return
    const right = leaf.splice(leafSizeMax / 2)
    this.leaves.splice(index + 1, 0, right)
    this.bounds.splice(index, 0, right[0]!)
  }

  /**
   * Returns the leaf, and the position in that leaf, of the first key at or after `key`. The position may be the end of
   * the leaf. An undefined `key` is +∞.
   */
  find(key: Uint8Array | undefined): readonly [leaf: number, at: number] {
    if (key === undefined) return [this.bounds.length, this.leaves.at(-1)!.length]
    const wanted = this.writes.stage(key)
    const index = this.leafOf(wanted)
    const at = this.search(this.leaves[index]!, wanted)
    return [index, at < 0 ? ~at : at]
  }

  /** True if a key with this prefix was ever written, even if it was deleted or is newer than some snapshot. */
  hasPrefix(prefix: Uint8Array): boolean {
    const wanted = this.writes.stage(prefix)
    const index = this.leafOf(wanted)
    const leaf = this.leaves[index]!
    const at = this.search(leaf, wanted)
    if (at >= 0) return true
    const next = ~at < leaf.length ? leaf[~at] : this.bounds[index]
    return next !== undefined && this.writes.startsWith(next, wanted)
  }

  /** Returns the number of keys in `[start, end)`, including deleted keys. An undefined `end` is +∞. */
  countOf(start: Uint8Array, end: Uint8Array | undefined): number {
    const [first, from] = this.find(start)
    const [last, to] = this.find(end)
    let count = to - from
    for (let leaf = first; leaf < last; leaf++) count += this.leaves[leaf]!.length
    return count
  }

  private leafOf(wanted: Write): number {
    const at = this.search(this.bounds, wanted)
    return at < 0 ? ~at : at + 1
  }

  /** Returns the position of the key. If the key is absent, returns `~position` of the first greater key. */
  private search(sorted: ReadonlyArray<Write>, wanted: Write): number {
    let low = 0
    let high = sorted.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const order = this.writes.compare(sorted[middle]!, wanted)
      if (order === 0) return middle
      if (order < 0) low = middle + 1
      else high = middle
    }
    return ~low
  }
}

/** `[start, end)` in one direction; an undefined `end` is +∞. */
export interface CursorRange {
  readonly start: Uint8Array
  readonly end: Uint8Array | undefined
  readonly reverse: boolean
}

/**
 * Iterates over the keys of a range as they were at one moment. The memtable may be written to while the cursor is in
 * use.
 */
export class WriteCursor {
  /** The current key, or undefined after the last key. */
  key: Uint8Array | undefined
  private readonly sorted: SortedWrites
  private readonly range: CursorRange
  private readonly writesEnd: Write
  private write = noWrite
  private leaf = 0
  private at = 0
  /**
   * The number of keys at the last seek. If it changes, inserted keys have shifted the positions, and the cursor must
   * seek again.
   */
  private count = 0

  constructor(sorted: SortedWrites, writesEnd: Write, range: CursorRange) {
    this.sorted = sorted
    this.range = range
    this.writesEnd = writesEnd
    this.seek(range.reverse ? range.end : range.start)
    if (!range.reverse) this.at--
    this.next()
  }

  /** Returns the current value, or `deleted` for a deleted key. */
  value(): Uint8Array {
    return this.sorted.writes.value(this.write)
  }
  /** Like `value`, but without a copy. The caller must use or copy the result at once. */
  valueView(): Uint8Array {
    return this.sorted.writes.valueView(this.write)
  }
  get isDeleted(): boolean {
    return this.sorted.writes.isDeleted(this.write)
  }
  pointAtValue(row: RowCursor): void {
    this.sorted.writes.pointAtValue(this.write, row)
  }

  next(): void {
    const { count, leaves, writes } = this.sorted
    const { end, reverse, start } = this.range
    if (count !== this.count) this.seek(this.key)
    while (reverse ? this.stepBack() : this.stepForward()) {
      const newest = leaves[this.leaf]![this.at]!
      const key = writes.key(newest)
      if (reverse ? compareBytes(key, start) < 0 : end !== undefined && compareBytes(key, end) >= 0) break
      this.write = writes.before(newest, this.writesEnd)
      if (this.write === noWrite) continue
      this.key = key
      return
    }
    this.key = undefined
  }

  private seek(key: Uint8Array | undefined): void {
    const [leaf, at] = this.sorted.find(key)
    this.leaf = leaf
    this.at = at
    this.count = this.sorted.count
  }

  private stepForward(): boolean {
    const { leaves } = this.sorted
    if (++this.at < leaves[this.leaf]!.length) return true
    this.at = 0
    return ++this.leaf < leaves.length
  }

  private stepBack(): boolean {
    if (--this.at >= 0) return true
    if (--this.leaf < 0) return false
    this.at = this.sorted.leaves[this.leaf]!.length - 1
    return true
  }
}
