/**
 * Counts the live keys of the family `write` (`ReadView.countLive`). It takes a subtree's number from its reference if
 * the subtree lies within the range, is older than the read, and has no key of a memtable within its bounds. If a
 * leaf only fails the last test, its number is corrected for those keys. Elsewhere the count merges the tags of the
 * leaves with the memtables' entries. It reads no value.
 */
import { afterVersions, type CountOptions, type LiveCount, type Overlay, RowCursor, versionBytes } from "@reefkv/engine"
import {
  type Block,
  type Bound,
  changeBits,
  changeOf,
  get48,
  isBelow,
  liveAt,
  newestAt,
  putBit,
  timestampBefore,
  viewOf
} from "./Block.ts"
import { setKey } from "./leafRows.ts"

/** Reading a leaf from the file takes about as long as this many rows of a scan. */
const rowsPerLeaf = 8

/** The most leaves that one statement reads. */
const leavesAheadMax = 16
/** The count looks this far ahead in the memtables. */
const entriesAheadMax = 64

/** The row of a block that refers to a leaf. */
export interface Place {
  readonly parent: Block
  readonly row: number
}

/** See the methods of TreeReader. */
interface Tree {
  child(parent: Block, row: number): Block | undefined
  readLeaves(places: ReadonlyArray<Place>): Array<Block | undefined>
}

/** An entry of the memtables. `change` is the upper bits that its tag would have in a leaf. */
interface Entry {
  readonly key: Uint8Array
  readonly change: number
}

export class LiveCounter {
  private readonly tree: Tree
  private readonly options: CountOptions
  private readonly overlay: Overlay
  /** The next entries, which `overlay` has already passed. */
  private readonly ahead: Array<Entry> = []
  private readonly ts: number
  private count = 0
  private rows = 0
  private hasNewer = false
  private rest: Uint8Array | undefined
  private readonly row = new RowCursor()
  private readonly entry = new RowCursor()
  private readonly corrected = new RowCursor()
  /** The last row, and whether a put or delete of its key has been found that the read sees. */
  private readonly last = new RowCursor()
  private isDecided = false

  /** `overlay` has the memtables' entries in the range, and no deleted range. */
  constructor(tree: Tree, options: CountOptions, overlay: Overlay) {
    this.tree = tree
    this.options = options
    this.overlay = overlay
    this.ts = timestampBefore(viewOf(options.ts), versionBytes)
  }

  run(root: Block | undefined): LiveCount | undefined {
    const { start } = this.options
    const end = this.options.end.length === 0 ? undefined : this.options.end
    if (isBelow(start, end) && (root === undefined || this.addChildren(root, start, end, undefined)))
      this.addEntries(undefined)
    const { count, hasNewer, rest, rows } = this
    if (rest !== undefined && !isBelow(start, rest)) return undefined
    return { count, hasNewer, rows, rest: rest !== undefined && isBelow(rest, end) ? rest : undefined }
  }

  /**
   * `start` and `end` are undefined if the whole block lies within them. `high` is the block's upper bound. Like the
   * other methods, it returns false once the count has stopped.
   */
  private addChildren(block: Block, start: Uint8Array | undefined, end: Bound, high: Bound): boolean {
    const first = block.firstOf(start)
    const last = block.from(end) - 1
    // The first child that may have an entry of the memtables.
    let changed = -1
    let leaves: Map<number, Block | undefined> | undefined
    for (let row = first; row <= last; row++) {
      if (changed < row) changed = this.childOfEntry(block, 0, high)
      const from = row === first ? start : undefined
      const to = row === last ? end : undefined
      const at = block.tagAt(row)
      const live = get48(block.view, at + liveAt)
      const isOld = block.view.getFloat64(at + newestAt, true) < this.ts
      if (isOld && this.options.stopsAtNewer) {
        // Only a memtable can have a newer version here, so the subtree is not read.
        if (row >= changed && !this.addEntries(boundOf(block, row, high))) return false
        continue
      }
      const isUsable = from === undefined && to === undefined && isOld && this.count + live <= this.options.countMax
      if (isUsable && row < changed) {
        this.count += live
        continue
      }
      if (block.level === 1 && row === changed && leaves?.has(row) !== true) leaves = this.changedLeaves(block, high)
      const child = leaves?.get(row) ?? this.tree.child(block, row)
      const bound = boundOf(block, row, high)
      if (child === undefined) {
        if (!this.addEntries(bound)) return false
      } else if (child.level > 0) {
        if (!this.addChildren(child, from, to, bound)) return false
      } else if (isUsable && this.mayCorrect(child, live, bound)) this.addCorrected(child, live, bound)
      else if (!this.addLeaf(child, from, to) || !this.addEntries(bound)) return false
    }
    return true
  }

  /** The key of the entry that follows the next `skipped` ones, if it is below `end`. */
  private keyBelow(end: Bound, skipped: number): Uint8Array | undefined {
    const { ahead, entry, overlay } = this
    for (; ahead.length <= skipped; overlay.next()) {
      const { key } = overlay
      if (key === undefined) return undefined
      let change = 0
      if (!overlay.isDeleted && key.length >= versionBytes) {
        overlay.pointAtValue(entry)
        if (entry.valueStart < entry.valueEnd) change = changeOf(entry.values[entry.valueStart])
      }
      ahead.push({ key, change })
    }
    const { key } = ahead[skipped]!
    return isBelow(key, end) ? key : undefined
  }

  /** Returns `block.count` if the entry is beyond the block. */
  private childOfEntry(block: Block, skipped: number, high: Bound): number {
    const key = this.keyBelow(high, skipped)
    return key === undefined ? block.count : block.childOf(key)
  }

  /** Reads the leaves of the next entries together, by their rows in `parent`. */
  private changedLeaves(parent: Block, high: Bound): Map<number, Block | undefined> {
    const places: Array<Place> = []
    const count = Math.min(leavesAheadMax, (this.options.rowsMax - this.rows) / (rowsPerLeaf + 1))
    for (let skipped = 0; skipped < entriesAheadMax && places.length < count; skipped++) {
      const row = this.childOfEntry(parent, skipped, high)
      if (row === parent.count) break
      if (row !== places.at(-1)?.row) places.push({ parent, row })
    }
    const leaves = new Map<number, Block | undefined>()
    for (const [i, leaf] of this.tree.readLeaves(places).entries()) leaves.set(places[i]!.row, leaf)
    return leaves
  }

  /** True if the leaf has few entries, and the count cannot stop within it. */
  private mayCorrect(leaf: Block, live: number, end: Bound): boolean {
    const { countMax, rowsMax } = this.options
    const room = Math.min(entriesAheadMax, countMax - this.count - live, rowsMax - this.rows - leaf.count)
    for (let skipped = 0; skipped <= room; skipped++) if (this.keyBelow(end, skipped) === undefined) return true
    return false
  }

  /**
   * Adds the number of a leaf that is older than the read, and therefore has all rows of its keys. For each key with an
   * entry, it takes the leaf's verdict back, and counts the key again from its rows and entries.
   */
  private addCorrected(leaf: Block, live: number, end: Bound): void {
    const { corrected, entry } = this
    this.count += live
    for (let key = this.keyBelow(end, 0); key !== undefined;) {
      corrected.setKey(key)
      let to = leaf.from(key)
      let from = to
      while (from > 0 && this.isCorrected(leaf, from - 1)) from--
      while (to < leaf.count && this.isCorrected(leaf, to)) to++
      let change = 0
      for (let at = from; at < to && change === 0; at++) change = leaf.tag(at) & changeBits
      if (change === putBit) this.count--
      this.addRows(leaf, from, to)
      for (key = this.keyBelow(end, 0); key !== undefined; key = this.keyBelow(end, 0)) {
        entry.setKey(key)
        if (!areOfOneKey(corrected, entry)) break
        this.addEntry()
      }
    }
    this.rows += rowsPerLeaf
  }

  private isCorrected(leaf: Block, at: number): boolean {
    setKey(leaf, at, this.row)
    return areOfOneKey(this.corrected, this.row)
  }

  private addLeaf(leaf: Block, start: Uint8Array | undefined, end: Bound): boolean {
    if (!this.addRows(leaf, leaf.firstOf(start), leaf.from(end))) return false
    this.rows += rowsPerLeaf
    return true
  }

  /** Adds the rows, and the entries up to the last of them. An entry hides the row with its key. */
  private addRows(leaf: Block, from: number, to: number): boolean {
    const { row } = this
    for (let at = from; at < to; at++) {
      setKey(leaf, at, row)
      let order = -1
      while (order !== 0) {
        const key = this.keyBelow(undefined, 0)
        order = key === undefined ? -1 : row.compareKey(key)
        if (order < 0) break
        if (!this.addEntry()) return false
      }
      if (order !== 0 && !this.add(row, leaf.tag(at) & changeBits)) return false
    }
    return true
  }

  private addEntries(end: Bound): boolean {
    while (this.keyBelow(end, 0) !== undefined) if (!this.addEntry()) return false
    return true
  }

  /** `keyBelow` must have returned the entry. */
  private addEntry(): boolean {
    const { change, key } = this.ahead.shift()!
    this.entry.setKey(key)
    return this.add(this.entry, change)
  }

  private add(row: RowCursor, change: number): boolean {
    const { countMax, rowsMax, stopsAtNewer, ts } = this.options
    if (!areOfOneKey(this.last, row)) this.isDecided = false
    this.last.takeKey(row)
    const isNewer = change !== 0 && !this.isDecided && isNewerThan(row, ts)
    const decides = change !== 0 && !this.isDecided && !isNewer
    // The count stops at a lost value, because its type is unknown. A scan then reports it.
    const stops = decides && (change === changeBits || (change === putBit && this.count >= countMax))
    if (stops || (isNewer && stopsAtNewer) || ++this.rows > rowsMax) {
      const key = row.key().subarray(0, -versionBytes)
      this.rest = this.isDecided ? afterVersions(key) : key
      return false
    }
    this.hasNewer ||= isNewer
    this.isDecided ||= decides
    if (decides && change === putBit) this.count++
    return true
  }
}

/** The upper bound of a child. `high` is that of its parent. */
const boundOf = (parent: Block, row: number, high: Bound): Bound =>
  row + 1 < parent.count ? parent.key(row + 1) : high

const isNewerThan = ({ keyEnd, keys }: RowCursor, ts: Uint8Array): boolean => {
  for (let i = 0, at = keyEnd - versionBytes; i < versionBytes; i++, at++)
    if (keys[at] !== ts[i]) return keys[at]! < ts[i]!
  return false
}

const areOfOneKey = (a: RowCursor, b: RowCursor): boolean => {
  const length = a.keyEnd - a.keyStart
  if (length !== b.keyEnd - b.keyStart) return false
  for (let at = length - versionBytes - 1; at >= 0; at--)
    if (a.keys[a.keyStart + at] !== b.keys[b.keyStart + at]) return false
  return true
}
