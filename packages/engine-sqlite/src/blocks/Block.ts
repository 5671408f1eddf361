/**
 * A block is one node of a family's B+ tree, and one row of the table `blocks`. It fills exactly one page of SQLite, so
 * that a rewrite changes one page. Only keys of more than 1 KiB make it longer. All numbers are little-endian.
 *
 *     u32 CRC-32 of all that follows · u8 family (`familyTags`) · u8 level · u16 rows · u16 length of the prefix
 *     u16 length of the sample · u48 id of the block · u48 generation (Roots.ts)
 *     for each row: u16 start of its key · u16 start of its tag;   then u16 end of the last row
 *     the prefix of all keys · the sample (pack.ts) · for each row: the rest of its key, a tag, its content · zeros
 *
 * A block of 64 KiB or more has `wideBit` in its family, and u32 instead of u16 for the starts and the end.
 *
 * In a leaf (level 0), the tag says how the value is stored:
 *
 *     plain       the value
 *     packed      see pack.ts
 *     external    u48 id of the row that holds only the value · u32 CRC-32 of the value · u32 its length
 *
 * Above the leaves, a key is the exact lower bound of a child, and the tag begins a *reference*:
 *
 *     u8 flags · u48 id · u32 checksum · u48 rows · u48 bytes of keys and values · u48 live keys · f64 newest timestamp
 *
 * No byte of a block or value is used before it has matched its reference, so one read detects damaged, misplaced and
 * outdated pages alike. The id 0 stands for a range without rows, or for a value that is lost. A root is never a leaf.
 *
 * Live keys and timestamps exist in the family `write`. A key is live if its newest put or delete is a put. A subtree
 * whose number of live keys cannot be relied on has an infinite timestamp.
 *
 * Everything in this folder but the reads runs on the worker thread too, so it must not import Effect.
 */
import type { ColumnFamily } from "@reefkv/engine"

/** These numbers are part of the format. */
export const familyTags: Readonly<Record<ColumnFamily, number>> = {
  default: 1,
  lock: 2,
  write: 3,
  raft: 4,
  raw: 5,
  raw_lock: 6,
  raw_write: 7
}
export const wideBit = 0x80

export const familyAt = 4
export const levelAt = 5
export const countAt = 6
export const prefixLengthAt = 8
export const sampleLengthAt = 10
export const ownIdAt = 12
export const generationAt = 18
export const headBytes = 24
/** Copies move four bytes at a time, and may read or write this far past their end. */
export const slackBytes = 4
/**
 * `bytes` is the longest blob that SQLite keeps in one page of 4 KiB. A value that takes more than `valueBytes` gets
 * its own row, so that a flush does not rewrite it with its neighbours. Tests lower both.
 */
export const blockLimits = { bytes: 4056, valueBytes: 512 }

/** The lower bits of a tag in a leaf. */
export const plain = 0
export const packed = 1
export const external = 2
export const formBits = 3
/** The upper bits of a tag in a leaf of `write`. A lost value has both, and a lock or a rollback has neither. */
export const putBit = 4
export const deleteBit = 8
export const changeBits = 12

/** The upper bits of the tag for a write record that begins with this byte, which is "P" or "D" for a change. */
export const changeOf = (letter: number | undefined): number =>
  letter === 0x50 ? putBit : letter === 0x44 ? deleteBit : 0

/**
 * The flags of a reference. At level 1, `damagedBit` makes the child's range a *damaged range*: rows of it may be
 * missing, so reads in it throw. Its leaf, if it has one, keeps the rows that were written there, for a salvage. At
 * higher levels, each flag says that a reference below has it.
 */
export const damagedBit = 1
export const valueRowsBit = 2

/** Positions from the tag, in a reference and in an external value. */
export const idAt = 1
export const sumAt = 7
export const lengthAt = 11
export const externalBytes = 15
export const rowsAt = 11
export const bytesAt = 17
export const liveAt = 23
export const newestAt = 29
export const refBytes = 37

export const noBytes = new Uint8Array(0)

export const get48 = (view: DataView, at: number): number => {
  const high = view.getUint16(at + 4, true)
  // The usual result is a signed integer, which V8 hashes and divides faster than an unsigned one.
  const low = view.getInt32(at, true)
  return high === 0 && low >= 0 ? low : (low >>> 0) + high * 2 ** 32
}
export const set48 = (view: DataView, at: number, value: number): void => {
  view.setUint32(at, value % 2 ** 32, true)
  view.setUint16(at + 4, Math.floor(value / 2 ** 32), true)
}
export const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length)

/** The timestamp that ends at `end`, rounded. Rounding keeps the order, so a lower number is a lower timestamp. */
export const timestampBefore = (view: DataView, end: number): number =>
  (~view.getInt32(end - 8) >>> 0) * 2 ** 32 + (~view.getInt32(end - 4) >>> 0)

/** The length of the value in a leaf's row that has its tag at `tagAt`. */
export const valueLength = (view: DataView, tagAt: number, end: number): number => {
  const form = view.getUint8(tagAt) & formBits
  if (form === plain) return end - tagAt - 1
  return form === packed ? view.getUint16(tagAt + 1, true) : view.getUint32(tagAt + lengthAt, true)
}

/** May overwrite three bytes after the copy. */
export const copy = (from: DataView, start: number, length: number, to: DataView, at: number): void => {
  for (let i = 0; i < length; i += 4) to.setInt32(at + i, from.getInt32(start + i, true), true)
}

/** The end of a key range. Undefined is +∞. */
export type Bound = Uint8Array | undefined

export const isBelow = (key: Uint8Array, bound: Bound): boolean => {
  if (bound === undefined) return true
  const common = Math.min(key.length, bound.length)
  for (let i = 0; i < common; i++) if (key[i] !== bound[i]) return key[i]! < bound[i]!
  return key.length < bound.length
}
export const higherStart = (a: Uint8Array, b: Uint8Array): Uint8Array => (isBelow(a, b) ? b : a)
export const lowerEnd = (a: Bound, b: Bound): Bound => (a !== undefined && isBelow(a, b) ? a : b)

/** A copy of the key of the running search, so that it can be compared four bytes at a time. */
let sought = new Uint8Array(256)
let soughtView = viewOf(sought)

/** Compares `length` bytes of a block with those of the sought key. */
const compare = (block: DataView, start: number, key: DataView, at: number, length: number): number => {
  for (let i = 0; i < length; i += 4) {
    const a = block.getInt32(start + i)
    const b = key.getInt32(at + i)
    if (a === b) continue
    return i + (Math.clz32(a ^ b) >> 3) >= length ? 0 : (a ^ 0x80000000) < (b ^ 0x80000000) ? -1 : 1
  }
  return 0
}

export class Block {
  readonly bytes: Uint8Array
  readonly view: DataView
  readonly id: number
  /** The checksum as a signed number, which needs no allocation. */
  readonly sum: number
  readonly generation: number
  readonly level: number
  readonly count: number
  readonly prefixStart: number
  readonly prefixLength: number
  readonly sampleLength: number
  /** For the cache: true if a read has found the block there, and the number of scans that are in it. */
  isUsed = false
  scans = 0
  /** For the cache: the generation of the roots under which the block was read from the file. */
  readAt = 0
  private readonly isWide: boolean

  /** `bytes` must have been checked. */
  constructor(bytes: Uint8Array, view = viewOf(bytes)) {
    this.bytes = bytes
    this.view = view
    this.id = get48(view, ownIdAt)
    this.sum = view.getInt32(0, true)
    this.generation = get48(view, generationAt)
    this.isWide = bytes[familyAt]! >= wideBit
    this.level = bytes[levelAt]!
    this.count = view.getUint16(countAt, true)
    this.prefixLength = view.getUint16(prefixLengthAt, true)
    this.sampleLength = view.getUint16(sampleLengthAt, true)
    this.prefixStart = headBytes + (2 * this.count + 1) * (this.isWide ? 4 : 2)
  }

  get sampleStart(): number {
    return this.prefixStart + this.prefixLength
  }
  /** Where the row's key continues after the prefix. For `row + 1`, this is also where the row ends. */
  keyStart(row: number): number {
    const { view } = this
    return this.isWide ? view.getInt32(headBytes + 8 * row, true) : view.getUint16(headBytes + 4 * row, true)
  }
  /** The position of the row's tag. */
  tagAt(row: number): number {
    const { view } = this
    return this.isWide ? view.getInt32(headBytes + 8 * row + 4, true) : view.getUint16(headBytes + 4 * row + 2, true)
  }
  tag(row: number): number {
    return this.bytes[this.tagAt(row)]!
  }
  keyLength(row: number): number {
    return this.prefixLength + this.tagAt(row) - this.keyStart(row)
  }
  /** Copies the whole key, and returns its end. */
  copyKey(row: number, to: DataView, at: number): number {
    const start = this.keyStart(row)
    const length = this.tagAt(row) - start
    copy(this.view, this.prefixStart, this.prefixLength, to, at)
    copy(this.view, start, length, to, at + this.prefixLength)
    return at + this.prefixLength + length
  }
  /** Returns a copy of the key. */
  key(row: number): Uint8Array {
    const { bytes, prefixLength, prefixStart } = this
    const key = new Uint8Array(this.keyLength(row))
    for (let i = 0; i < prefixLength; i++) key[i] = bytes[prefixStart + i]!
    for (let i = prefixLength, at = this.keyStart(row); i < key.length; i++) key[i] = bytes[at++]!
    return key
  }

  /** Returns the row with this key, or else `~row` of the first greater key. */
  search(key: Uint8Array): number {
    const { prefixLength, prefixStart, view } = this
    const { length } = key
    if (length + slackBytes > sought.length) {
      sought = new Uint8Array(2 * length)
      soughtView = viewOf(sought)
    }
    sought.set(key)
    const own = soughtView
    const first = compare(view, prefixStart, own, 0, Math.min(prefixLength, length))
    if (first !== 0 || length < prefixLength) return first < 0 ? ~this.count : ~0
    const rest = length - prefixLength
    let low = 0
    let high = this.count
    while (low < high) {
      const middle = (low + high) >>> 1
      const start = this.keyStart(middle)
      const size = this.tagAt(middle) - start
      const order = compare(view, start, own, prefixLength, Math.min(size, rest)) || size - rest
      if (order === 0) return middle
      if (order < 0) low = middle + 1
      else high = middle
    }
    return ~low
  }
  /** The first row at or after the key. */
  from(key: Bound): number {
    if (key === undefined) return this.count
    const row = this.search(key)
    return row < 0 ? ~row : row
  }
  /** The child whose range has the key, or the first child for a lower key. */
  childOf(key: Uint8Array): number {
    const row = this.search(key)
    return row >= 0 ? row : Math.max(0, ~row - 1)
  }
  /** The first row or child that a range from `start` includes. Undefined is the block's own start. */
  firstOf(start: Uint8Array | undefined): number {
    return start === undefined ? 0 : this.level === 0 ? this.from(start) : this.childOf(start)
  }
}
