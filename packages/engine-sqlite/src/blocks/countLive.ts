/**
 * Counts the live keys of the family `write` (`ReadView.countLive`). It takes a subtree's number from its reference if
 * the subtree lies within the range, is older than the read, and has no key of a memtable within its bounds. Elsewhere
 * it merges the tags of the leaves with the memtables' entries, and reads no value.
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

export class LiveCounter {
  private readonly child: (parent: Block, row: number) => Block | undefined
  private readonly options: CountOptions
  private readonly overlay: Overlay
  private readonly ts: number
  private count = 0
  private rows = 0
  private hasNewer = false
  private rest: Uint8Array | undefined
  private readonly row = new RowCursor()
  private readonly entry = new RowCursor()
  /** The last row, and whether a put or delete of its key has been found that the read sees. */
  private readonly last = new RowCursor()
  private isDecided = false

  /** `overlay` has the memtables' entries in the range, and no deleted range. */
  constructor(child: LiveCounter["child"], options: CountOptions, overlay: Overlay) {
    this.child = child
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
    const { options, overlay } = this
    const first = block.firstOf(start)
    const last = block.from(end) - 1
    // The first child that may have an entry of the memtables.
    let changed = -1
    for (let row = first; row <= last; row++) {
      if (changed < row)
        changed = overlay.key !== undefined && isBelow(overlay.key, high) ? block.childOf(overlay.key) : block.count
      const [from, to] = [row === first ? start : undefined, row === last ? end : undefined]
      const at = block.tagAt(row)
      const live = get48(block.view, at + liveAt)
      const isWhole = from === undefined && to === undefined && row < changed
      if (isWhole && block.view.getFloat64(at + newestAt, true) < this.ts && this.count + live <= options.countMax) {
        this.count += live
        continue
      }
      const child = this.child(block, row)
      const bound = row + 1 < block.count ? block.key(row + 1) : high
      if (child !== undefined && child.level > 0) {
        if (!this.addChildren(child, from, to, bound)) return false
      } else if ((child !== undefined && !this.addLeaf(child, from, to)) || !this.addEntries(bound)) return false
    }
    return true
  }

  private addLeaf(leaf: Block, start: Uint8Array | undefined, end: Bound): boolean {
    const { overlay, row } = this
    for (let at = leaf.firstOf(start), to = leaf.from(end); at < to; at++) {
      setKey(leaf, at, row)
      let order = -1
      while (order !== 0 && overlay.key !== undefined) {
        order = row.compareKey(overlay.key)
        if (order < 0) break
        if (!this.addEntry()) return false
      }
      if (order !== 0 && !this.add(row, leaf.tag(at) & changeBits)) return false
    }
    this.rows += rowsPerLeaf
    return true
  }

  private addEntries(end: Bound): boolean {
    const { overlay } = this
    while (overlay.key !== undefined && isBelow(overlay.key, end)) if (!this.addEntry()) return false
    return true
  }

  private addEntry(): boolean {
    const { entry, overlay } = this
    let change = 0
    entry.setKey(overlay.key!)
    if (!overlay.isDeleted && entry.keyEnd >= versionBytes) {
      overlay.pointAtValue(entry)
      if (entry.valueStart < entry.valueEnd) change = changeOf(entry.values[entry.valueStart])
    }
    overlay.next()
    return this.add(entry, change)
  }

  private add(row: RowCursor, change: number): boolean {
    const { countMax, rowsMax, ts } = this.options
    if (!areOfOneKey(this.last, row)) this.isDecided = false
    this.last.takeKey(row)
    const isNewer = change !== 0 && !this.isDecided && isNewerThan(row, ts)
    const decides = change !== 0 && !this.isDecided && !isNewer
    // The count stops at a lost value, because its type is unknown. A scan then reports it.
    const stops = decides && (change === changeBits || (change === putBit && this.count >= countMax))
    if (stops || ++this.rows > rowsMax) {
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
