/**
 * Caches rows of the latest state, so that a repeated read needs no call to the engine's library, which takes several
 * microseconds. Every write passes through `onWrite`, so the rows are never outdated.
 *
 * The rows are stored as bytes in a ring buffer, in which a new row overwrites the oldest rows. The cache therefore
 * takes exactly its configured memory, and creates no work for the garbage collector. A row has this layout:
 *
 *     u8 column family · u16 length of the key · u16 length of the value · key · value
 *
 * A hash table of slots maps a key's hash to its row's position. A key can be in one of four slots, so keys with
 * colliding hashes only evict each other.
 */
import { type ColumnFamily, perFamily } from "../ColumnFamily.ts"
import type { WriteOp } from "../WriteBatch.ts"
import { hashOf } from "./hashOf.ts"

/** The value of a key that does not exist, recognised by identity. */
export const absent = new Uint8Array(0)

const headBytes = 5
const absentLength = 0xffff
/** A larger row is not kept: copying it takes longer than the call that the cache saves. */
const rowBytesMax = 16 * 1024
const ways = 4
const slotBytes = 12
/** The cache has one slot per this many bytes of memory. */
const bytesPerSlot = 128
/** The cache starts with at most this memory, and restarts with more when that is full. Many engines read little. */
const firstBytes = 64 * 1024
const growth = 4
/** The upper limit on the cache's size, because runtimes limit the length of an array. */
const largestBytes = 2 ** 31
const familyCodes: Readonly<Record<ColumnFamily, number>> = {
  default: 0,
  lock: 1,
  write: 2,
  raft: 3,
  raw: 4,
  raw_lock: 5,
  raw_write: 6
}

export class RowCache {
  private readonly bytesMax: number
  private bytes = 0
  private ring = absent
  private hashes = new Int32Array(0)
  /**
   * The position of each slot's row, or 0 for an empty slot. A position counts all bytes that were ever added and does
   * not wrap around, so it shows whether the row has been overwritten.
   */
  private places = new Float64Array(0)
  /**
   * `end` is the position of the next row. `roundStart` is the position of the ring's first byte in the current lap.
   */
  private end = 1
  private roundStart = 1
  /**
   * For each family, the position before which rows are invalid because of a range deletion. It is Infinity until the
   * family's next row is added.
   */
  private readonly validFrom = perFamily(() => Number.POSITIVE_INFINITY)

  constructor(bytesMax: number) {
    this.bytesMax = Math.min(Math.floor(bytesMax), largestBytes)
    this.allocate(Math.min(this.bytesMax, firstBytes))
  }

  /** Returns a copy of the cached value, `absent` if the key is known not to exist, or undefined on a cache miss. */
  get(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined {
    const slot = this.find(cf, key)
    if (slot < 0) return undefined
    const { ring } = this
    const at = this.offsetOf(this.places[slot]!)
    const length = ring[at + 3]! | (ring[at + 4]! << 8)
    const from = at + headBytes + key.length
    return length === absentLength ? absent : ring.slice(from, from + length)
  }

  add(cf: ColumnFamily, key: Uint8Array, value: Uint8Array): void {
    const bytes = headBytes + key.length + value.length
    if (bytes > rowBytesMax || bytes > this.ring.length) return
    // Never cache a key twice, because a write would invalidate only one copy. A read of many keys can contain
    // duplicates.
    if (this.find(cf, key) >= 0) return
    if (this.end + bytes > this.roundStart + this.ring.length) this.startRound()
    const { end, places, ring } = this
    const at = this.offsetOf(end)
    const length = value === absent ? absentLength : value.length
    ring[at] = familyCodes[cf]
    ring[at + 1] = key.length
    ring[at + 2] = key.length >> 8
    ring[at + 3] = length
    ring[at + 4] = length >> 8
    ring.set(key, at + headBytes)
    ring.set(value, at + headBytes + key.length)
    const hash = hashOf(key, key.length)
    const first = this.firstSlot(hash)
    let oldest = first
    for (let slot = first + 1; slot < first + ways; slot++) if (places[slot]! < places[oldest]!) oldest = slot
    this.hashes[oldest] = hash
    places[oldest] = end
    if (this.validFrom[cf] > end) this.validFrom[cf] = end
    this.end = end + bytes
  }

  /** Must be called for each change, after it is visible. */
  onWrite(op: WriteOp): void {
    if (op.type === "deleteRange" || op.type === "deleteFrom") {
      this.validFrom[op.cf] = Number.POSITIVE_INFINITY
      return
    }
    const slot = this.find(op.cf, op.key)
    if (slot >= 0) this.places[slot] = 0
  }

  /** The slot of the key, or -1. */
  private find(cf: ColumnFamily, key: Uint8Array): number {
    const validFrom = Math.max(this.validFrom[cf], this.end - this.ring.length)
    if (validFrom >= this.end) return -1
    const hash = hashOf(key, key.length)
    const first = this.firstSlot(hash)
    for (let slot = first; slot < first + ways; slot++) {
      if (this.hashes[slot] !== hash) continue
      const place = this.places[slot]!
      if (place >= validFrom && this.isRowOf(this.offsetOf(place), cf, key)) return slot
    }
    return -1
  }

  private isRowOf(at: number, cf: ColumnFamily, key: Uint8Array): boolean {
    const { ring } = this
    if (ring[at] !== familyCodes[cf] || (ring[at + 1]! | (ring[at + 2]! << 8)) !== key.length) return false
    for (let i = 0; i < key.length; i++) if (ring[at + headBytes + i] !== key[i]) return false
    return true
  }

  /** Returns the first of the slots for a hash. It uses the hash's high bits, which depend on all bytes of the key. */
  private firstSlot(hash: number): number {
    return ((((hash >>> 0) / 2 ** 32) * (this.places.length / ways)) | 0) * ways
  }

  private offsetOf(place: number): number {
    return place - this.roundStart + (place < this.roundStart ? this.ring.length : 0)
  }

  private startRound(): void {
    this.roundStart += this.ring.length
    this.end = this.roundStart
    if (this.bytes < this.bytesMax) this.allocate(Math.min(this.bytesMax, growth * this.bytes))
  }

  private allocate(bytes: number): void {
    const slots = Math.max(1, Math.floor(bytes / bytesPerSlot / ways)) * ways
    this.bytes = bytes
    this.hashes = new Int32Array(slots)
    this.places = new Float64Array(slots)
    this.ring = new Uint8Array(Math.max(0, bytes - slots * slotBytes))
  }
}
