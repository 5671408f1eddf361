/**
 * The writes of a memtable, in arrival order. They are stored as numbers in one typed array instead of as objects, so
 * the garbage collector has nothing to trace. A write is identified by its position in the array, and has this layout:
 *
 *     length of the key · older write of the same key, or -1 · place of the value · length of the value · key
 *
 * The key is stored in four-byte words, padded with zeros, which compare in the same order as the bytes. A write never
 * changes, so a snapshot of the memtable is just the value of `end` at that moment.
 */
import type { RowCursor } from "../RowCursor.ts"
import { newBytes } from "../slab.ts"
import { BlockPool, ValueBlocks } from "./ValueBlocks.ts"

/** The value of a deleted key. It is compared by identity, so a caller's empty array is not mistaken for it. */
export const deleted = new Uint8Array(0)

/** The position of a write. */
export type Write = number
export const noWrite: Write = -1

const olderAt = 1
const placeAt = 2
const lengthAt = 3
const keyAt = 4
/**
 * The memory overhead of a write, in addition to its key and value: its four header words, padding, and its entry in
 * `SortedWrites`.
 */
export const writeBytes = 32

// Special value lengths, which mean that there is no value.
const deletedLength = -1
const forgottenLength = -2

/** Changing the highest bit makes signed words compare as unsigned ones. */
const signBit = 1 << 31
const firstWords = 1024
const wordsOf = (bytes: number): number => (bytes + 3) >> 2

export class Writes {
  private words = new Int32Array(firstWords)
  private readonly values: ValueBlocks
  /** The position of the next write. */
  end: Write = 0

  constructor(pool = new BlockPool(0)) {
    this.values = new ValueBlocks(pool)
  }

  /**
   * Copies a key to position `end` without adding a write, so that the key can be compared with stored keys. `add` may
   * then complete the write. The next call overwrites the staged key.
   */
  stage(key: Uint8Array): Write {
    const { end } = this
    const { length } = key
    this.reserve(end + keyAt + wordsOf(length))
    const { words } = this
    words[end] = length
    let to = end + keyAt
    let from = 0
    for (; from + 4 <= length; from += 4) {
      words[to++] = ((key[from]! << 24) | (key[from + 1]! << 16) | (key[from + 2]! << 8) | key[from + 3]!) ^ signBit
    }
    if (from === length) return end
    let last = 0
    for (let shift = 24; from < length; shift -= 8) last |= key[from++]! << shift
    words[to] = last ^ signBit
    return end
  }

  /**
   * Adds a write of the staged key. `older` is the key's previous write, or `noWrite`. An undefined value removes the
   * key from the memtable without leaving a tombstone.
   */
  add(value: Uint8Array | undefined, older: Write): void {
    const { end, words } = this
    words[end + olderAt] = older
    if (value === undefined) words[end + lengthAt] = forgottenLength
    else if (value === deleted) words[end + lengthAt] = deletedLength
    else {
      words[end + placeAt] = this.values.add(value)
      words[end + lengthAt] = value.length
    }
    this.end = end + keyAt + wordsOf(words[end]!)
  }

  /** Compares the keys of two writes. */
  compare(a: Write, b: Write): number {
    const { words } = this
    const last = keyAt + wordsOf(Math.min(words[a]!, words[b]!))
    for (let i = keyAt; i < last; i++) {
      const x = words[a + i]!
      const y = words[b + i]!
      if (x !== y) return x < y ? -1 : 1
    }
    return words[a]! - words[b]!
  }

  /**
   * Follows the key's chain of writes from `newest`, and returns the latest write before position `end`. Returns
   * `noWrite` if the memtable did not have the key at that point.
   */
  before(newest: Write, end: Write): Write {
    let write = newest
    while (write >= end) write = this.words[write + olderAt]!
    return write === noWrite || this.words[write + lengthAt] === forgottenLength ? noWrite : write
  }

  key(write: Write): Uint8Array {
    const { words } = this
    const key = newBytes(words[write]!)
    for (let i = 0; i < key.length; i++) key[i] = (words[write + keyAt + (i >> 2)]! ^ signBit) >> (24 - 8 * (i & 3))
    return key
  }

  keyLength(write: Write): number {
    return this.words[write]!
  }

  /** Copies the key to `at`. It writes whole words, so up to three bytes after the key are overwritten. */
  copyKey(write: Write, target: DataView, at: number): void {
    const { words } = this
    const count = wordsOf(words[write]!)
    for (let i = 0; i < count; i++) target.setInt32(at + 4 * i, words[write + keyAt + i]! ^ signBit)
  }

  /** True if the key of `write` begins with the key of `prefix`. */
  startsWith(write: Write, prefix: Write): boolean {
    const { words } = this
    const length = words[prefix]!
    if (words[write]! < length) return false
    const last = keyAt + (length >> 2)
    for (let i = keyAt; i < last; i++) if (words[write + i] !== words[prefix + i]) return false
    return (length & 3) === 0 || (words[write + last]! ^ words[prefix + last]!) >>> (32 - 8 * (length & 3)) === 0
  }

  /** Returns the value of a write, or `deleted`. `write` must be a result of `before`. */
  value(write: Write): Uint8Array {
    const length = this.words[write + lengthAt]!
    return length === deletedLength ? deleted : this.values.read(this.words[write + placeAt]!, length)
  }

  /** Like `value`, but without a copy, so the result is valid only until `clear`. */
  valueView(write: Write): Uint8Array {
    const length = this.words[write + lengthAt]!
    return length === deletedLength ? deleted : this.values.view(this.words[write + placeAt]!, length)
  }

  /** True if the write has removed its key from the memtable; see `add`. */
  isForgotten(write: Write): boolean {
    return this.words[write + lengthAt] === forgottenLength
  }

  isDeleted(write: Write): boolean {
    return this.words[write + lengthAt] === deletedLength
  }

  /** Points `row` at the value of a write, without copying it. The write must not be a deletion. */
  pointAtValue(write: Write, row: RowCursor): void {
    this.values.pointAt(this.words[write + placeAt]!, this.words[write + lengthAt]!, row)
  }

  /** Forgets all writes, so that another memtable can use the memory. Keys and values that were read stay valid. */
  clear(): void {
    this.end = 0
    this.values.clear()
  }

  private reserve(length: number): void {
    if (length <= this.words.length) return
    const larger = new Int32Array(Math.max(length, 2 * this.words.length))
    larger.set(this.words)
    this.words = larger
  }
}
