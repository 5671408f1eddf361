/**
 * Cuts the ascending rows of one level into blocks. The rows between `open` and `flush` are a *run*, whose blocks cover
 * exactly the range between those two bounds. All blocks of a run are full but the last two, which share the rest. So a
 * flush that changes neighbouring leaves also packs them.
 */
import { versionBytes } from "@reefkv/engine"
import {
  type Block,
  type Bound,
  blockLimits,
  bytesAt,
  changeBits,
  copy,
  countAt,
  damagedBit,
  external,
  familyAt,
  formBits,
  get48,
  headBytes,
  isBelow,
  levelAt,
  liveAt,
  newestAt,
  noBytes,
  packed,
  prefixLengthAt,
  putBit,
  refBytes,
  rowsAt,
  sampleLengthAt,
  set48,
  slackBytes,
  timestampBefore,
  valueLength,
  valueRowsBit,
  viewOf,
  wideBit
} from "./Block.ts"
import { overrunBytes, pack, packedBytesMax, unpack } from "./pack.ts"

/** The rows of a block, with their whole keys, take at most this many times its size. */
const expansionMax = 8
/** Blocks are cut once the pending rows have this many times their size, or this number. */
const pendingBlocksMax = 3 * expansionMax
const pendingRowsMax = 4096
const blockRowsMax = 1024
/** A block may be this many times as long as its first key, so that long keys do not make a tree deep. */
const longKeysPerBlock = 4
const narrowBytesMax = 0xffff

/**
 * Stores a block, and fills in its family, id, generation and checksum, and the id and checksum of `ref`. `low` is the
 * lower bound of its keys. `block` is undefined for a range without rows.
 */
export type Emit = (level: number, low: Uint8Array, block: Uint8Array | undefined, ref: DataView) => void

export class BlockBuilder {
  /** The pending rows with their whole keys. Row `i` has its key at `places[2i]`, and its tag at `places[2i + 1]`. */
  bytes = new Uint8Array(0)
  view = viewOf(this.bytes)
  count = 0
  /** The sample of the pending rows that are packed. */
  sample: Uint8Array | undefined
  /** True if the leaves of the run form a damaged range. */
  isDamaged = false
  private readonly level: number
  private readonly emit: Emit
  private readonly places = new Int32Array(2 * pendingRowsMax + 1)
  private out = new Uint8Array(0)
  private outView = viewOf(this.out)
  private readonly ref = new DataView(new ArrayBuffer(refBytes + slackBytes))
  /** The lower bound of the pending rows. Undefined between two runs. */
  private low: Uint8Array | undefined
  private hasVersions = false

  constructor(level: number, emit: Emit) {
    this.level = level
    this.emit = emit
  }

  /** Forgets the pending rows. `hasVersions` is true for the family `write`, whose references count the live keys. */
  reset(hasVersions: boolean): void {
    this.count = 0
    this.low = undefined
    this.hasVersions = hasVersions
  }

  /** Where the next row begins. */
  get end(): number {
    return this.places[2 * this.count]!
  }
  get isOpen(): boolean {
    return this.low !== undefined
  }
  /** True if the pending rows should take their next neighbour in. */
  get isSmall(): boolean {
    const { count } = this
    if (count <= Math.min(this.level, 1)) return true
    return this.end - (count - 1) * this.shared(0, count - 1) < blockLimits.bytes / 4
  }
  get hasPacked(): boolean {
    return this.isPacked(0, this.count)
  }

  /** Continues the run at `low`, or begins one there. */
  open(low: Uint8Array, isDamaged: boolean): void {
    if (isDamaged !== this.isDamaged) this.flush(low)
    this.low ??= low
    this.isDamaged = isDamaged
  }

  /** Makes room for a row of this length at `end`. It may replace `bytes` and `view`. */
  reserve(length: number): void {
    const needed = this.end + length + slackBytes
    if (needed <= this.bytes.length) return
    const bytes = new Uint8Array(2 * needed)
    bytes.set(this.bytes)
    this.bytes = bytes
    this.view = viewOf(bytes)
  }

  /** Adds the row that the caller has written at `this.end`. */
  added(tagAt: number, end: number): void {
    this.places[2 * this.count + 1] = tagAt
    this.places[2 * ++this.count] = end
    if (end < pendingBlocksMax * blockLimits.bytes && this.count < pendingRowsMax) return
    let from = 0
    for (let to = this.fitting(0); to < this.count;) {
      const next = this.fitting(to)
      if (next === this.count) break
      this.cut(from, to, undefined)
      from = to
      to = next
    }
    this.drop(from)
  }

  /** Adds the rows `[from, to)` of a leaf, whose sample must be `sample`. */
  addFrom(block: Block, from: number, to: number): void {
    for (let row = from; row < to; row++) {
      const start = block.tagAt(row)
      const length = block.keyStart(row + 1) - start
      this.reserve(block.keyLength(row) + length)
      const tagAt = block.copyKey(row, this.view, this.end)
      copy(block.view, start, length, this.view, tagAt)
      this.added(tagAt, tagAt + length)
    }
  }

  addChild(low: Uint8Array, parent: DataView, at: number): void {
    this.low ??= low
    this.reserve(low.length + refBytes)
    const tagAt = this.end + low.length
    this.bytes.set(low, this.end)
    copy(parent, at, refBytes, this.view, tagAt)
    this.added(tagAt, tagAt + refBytes)
  }

  /** The reference in the first pending row. */
  firstRef(): Uint8Array {
    return this.bytes.subarray(this.places[1]!, this.places[1]! + refBytes)
  }

  /** Ends the run, and stores all pending rows. `high` is the lower bound of what follows. */
  flush(high: Bound): void {
    const { count, low, places } = this
    if (low !== undefined && count === 0 && isBelow(low, high)) {
      this.sumRows(0, 0, false)
      this.emit(this.level, low, undefined, this.ref)
    }
    for (let from = 0; from < count;) {
      let to = this.fitting(from)
      // The end of a family is where rows are appended, so its last but one block stays full.
      if (high !== undefined && to < count && this.fitting(to) === count) {
        let half = to
        const middle = (places[2 * from]! + places[2 * count]!) / 2
        while (half > from + 2 && places[2 * half]! > middle) half--
        half = this.betweenKeys(from, half)
        if (this.fitting(half) === count) to = half
      }
      this.cut(from, to, high)
      from = to
    }
    this.count = 0
    this.low = undefined
  }

  /** Ends the run after the last pending row, and begins another that has the greater key `next`. */
  flushBefore(next: Uint8Array): void {
    const [start, end] = [this.places[2 * this.count - 2]!, this.places[2 * this.count - 1]!]
    let shared = 0
    while (start + shared < end && this.bytes[start + shared] === next[shared]) shared++
    const bound = new Uint8Array(next.subarray(0, shared + 1))
    this.flush(bound)
    this.low = bound
  }

  /**
   * Packs the pending rows against another sample, so that they can share a leaf with its rows. Returns false and
   * changes nothing if a row would become too long.
   */
  repack(sample: Uint8Array): boolean {
    const { bytes, count, places, view } = this
    const old = new Uint8Array(this.sample!.length + slackBytes)
    old.set(this.sample!)
    const value = new Uint8Array(packedBytesMax + slackBytes)
    const rows = new Uint8Array(this.end + count * blockLimits.valueBytes + overrunBytes)
    const moved = [0]
    for (let row = 0, at = 0; row < count; row++) {
      const [start, tagAt, end] = [places[2 * row]!, places[2 * row + 1]!, places[2 * row + 2]!]
      const newTagAt = at + tagAt - start
      rows.set(bytes.subarray(start, end), at)
      if ((bytes[tagAt]! & formBits) === packed) {
        const length = unpack(view, tagAt + 1, viewOf(old), 0, viewOf(value), 0)
        at = pack(sample, value.subarray(0, length), rows, newTagAt + 1, blockLimits.valueBytes)
        if (at < 0) return false
      } else at += end - start
      moved.push(newTagAt, at)
    }
    places.set(moved)
    this.bytes = rows
    this.view = viewOf(rows)
    return true
  }

  private drop(rows: number): void {
    const { places } = this
    const shift = places[2 * rows]!
    this.bytes.copyWithin(0, shift, this.end)
    this.count -= rows
    for (let i = 0; i <= 2 * this.count; i++) places[i] = places[i + 2 * rows]! - shift
  }

  private keyLength(row: number): number {
    return this.places[2 * row + 1]! - this.places[2 * row]!
  }

  /** The length of the common prefix of two keys. */
  private shared(a: number, b: number): number {
    const { places, view } = this
    const x = places[2 * a]!
    const y = places[2 * b]!
    const limit = Math.min(this.keyLength(a), this.keyLength(b))
    let i = 0
    while (i + 4 <= limit && view.getInt32(x + i, true) === view.getInt32(y + i, true)) i += 4
    while (i < limit && view.getUint8(x + i) === view.getUint8(y + i)) i++
    return i
  }

  private isPacked(from: number, to: number): boolean {
    if (this.level > 0 || this.sample === undefined) return false
    for (let i = from; i < to; i++) if ((this.bytes[this.places[2 * i + 1]!]! & formBits) === packed) return true
    return false
  }

  /** The end of the longest block that begins at row `from`. A node above the leaves gets at least two rows. */
  private fitting(from: number): number {
    const { count, places } = this
    const bytesMax = Math.max(blockLimits.bytes, longKeysPerBlock * this.keyLength(from))
    let low = Math.min(count, from + (this.level === 0 ? 1 : 2))
    let high = Math.min(count, from + blockRowsMax)
    const fixed = headBytes + 2 + slackBytes + (this.isPacked(from, high) ? this.sample!.length : 0)
    while (low < high) {
      const to = (low + high + 1) >>> 1
      const whole = places[2 * to]! - places[2 * from]!
      const size = fixed + whole + 4 * (to - from) - (to - from - 1) * this.shared(from, to - 1)
      if (size <= bytesMax && whole <= expansionMax * bytesMax) low = to
      else high = to - 1
    }
    return low === count ? low : this.betweenKeys(from, low)
  }

  /** Moves a cut back, so that the versions of a key stay in one leaf. */
  private betweenKeys(from: number, to: number): number {
    if (!this.hasVersions || this.level > 0) return to
    for (let at = to; 2 * (at - from) > to - from; at--) if (!this.areOfOneKey(at - 1, at)) return at
    return to
  }

  private areOfOneKey(a: number, b: number): boolean {
    const { bytes, places } = this
    const x = places[2 * a]!
    const y = places[2 * b]!
    const length = this.keyLength(a)
    if (length !== this.keyLength(b)) return false
    for (let i = length - versionBytes - 1; i >= 0; i--) if (bytes[x + i] !== bytes[y + i]) return false
    return true
  }

  /** True if the bound lies among the versions of the row's key. */
  private divides(bound: Bound, row: number): boolean {
    const start = this.places[2 * row]!
    const length = this.keyLength(row) - versionBytes
    if (bound === undefined || bound.length <= length) return false
    for (let i = length - 1; i >= 0; i--) if (bound[i] !== this.bytes[start + i]) return false
    return true
  }

  /** Stores the rows `[from, to)` as one block. `runEnd` is its upper bound if it takes the last row. */
  private cut(from: number, to: number, runEnd: Bound): void {
    const { bytes, level, places } = this
    const low = this.low!
    let high = runEnd
    if (to < this.count) {
      const start = places[2 * to]!
      high = bytes.slice(start, level === 0 ? start + this.shared(to - 1, to) + 1 : places[2 * to + 1]!)
    }
    if (level === 0) this.sumRows(from, to, this.divides(low, from) || this.divides(high, to - 1))
    else this.sumChildren(from, to)
    this.low = high
    this.emit(level, low, this.encode(from, to), this.ref)
  }

  private encode(from: number, to: number): Uint8Array {
    const { places, view } = this
    const rows = to - from
    const prefix = Math.min(this.shared(from, to - 1), narrowBytesMax)
    const sample = this.isPacked(from, to) ? this.sample! : noBytes
    const content = places[2 * to]! - places[2 * from]! - (rows - 1) * prefix + sample.length + slackBytes
    const width = headBytes + 4 * rows + 2 + content > narrowBytesMax ? 4 : 2
    let at = headBytes + (2 * rows + 1) * width
    const size = Math.max(blockLimits.bytes, at + content)
    if (this.out.length !== size) {
      this.out = new Uint8Array(size)
      this.outView = viewOf(this.out)
    }
    const { out, outView } = this
    out[familyAt] = width === 4 ? wideBit : 0
    out[levelAt] = this.level
    outView.setUint16(countAt, rows, true)
    outView.setUint16(prefixLengthAt, prefix, true)
    outView.setUint16(sampleLengthAt, sample.length, true)
    copy(view, places[2 * from]!, prefix, outView, at)
    out.set(sample, at + prefix)
    at += prefix + sample.length
    for (let row = from, slot = headBytes; row < to; row++, slot += 2 * width) {
      const start = places[2 * row]! + prefix
      const length = places[2 * row + 2]! - start
      setPlace(outView, slot, width, at)
      setPlace(outView, slot + width, width, at + places[2 * row + 1]! - start)
      copy(view, start, length, outView, at)
      at += length
    }
    setPlace(outView, headBytes + 2 * rows * width, width, at)
    return out.fill(0, at)
  }

  /** `isDivided` is true if the leaf may share a key's versions with a neighbour. */
  private sumRows(from: number, to: number, isDivided: boolean): void {
    const { bytes, hasVersions, places, view } = this
    let flags = this.isDamaged ? damagedBit : 0
    let size = 0
    let live = 0
    let newest = hasVersions && (isDivided || this.isDamaged) ? Number.POSITIVE_INFINITY : 0
    for (let row = from, decided = -1; row < to; row++) {
      const tagAt = places[2 * row + 1]!
      const change = bytes[tagAt]! & changeBits
      size += this.keyLength(row) + valueLength(view, tagAt, places[2 * row + 2]!)
      if ((bytes[tagAt]! & formBits) === external) flags |= valueRowsBit
      if (change === 0) continue
      newest = change === changeBits ? Number.POSITIVE_INFINITY : Math.max(newest, timestampBefore(view, tagAt))
      if (decided >= 0 && this.areOfOneKey(decided, row)) continue
      decided = row
      if (change === putBit) live++
    }
    this.setSums(flags, to - from, size, live, newest)
  }

  private sumChildren(from: number, to: number): void {
    const { places, view } = this
    let [flags, rows, size, live, newest] = [0, 0, 0, 0, 0]
    for (let row = from; row < to; row++) {
      const at = places[2 * row + 1]!
      flags |= view.getUint8(at)
      rows += get48(view, at + rowsAt)
      size += get48(view, at + bytesAt)
      live += get48(view, at + liveAt)
      newest = Math.max(newest, view.getFloat64(at + newestAt, true))
    }
    this.setSums(flags, rows, size, live, newest)
  }

  private setSums(flags: number, rows: number, size: number, live: number, newest: number): void {
    this.ref.setUint8(0, flags)
    set48(this.ref, rowsAt, rows)
    set48(this.ref, bytesAt, size)
    set48(this.ref, liveAt, live)
    this.ref.setFloat64(newestAt, newest, true)
  }
}

const setPlace = (view: DataView, at: number, width: number, place: number): void =>
  width === 2 ? view.setUint16(at, place, true) : view.setUint32(at, place, true)
