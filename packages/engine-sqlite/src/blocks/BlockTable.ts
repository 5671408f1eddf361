/** The rows in which the trees are stored, and the checks of what is read from them. */
import { crc32, crc32In } from "@reefkv/base/checksum"
import { type ColumnFamily, isBytes } from "@reefkv/engine"
import { isCorruptPage, isUnreadablePage, wrongContent } from "../file/corruption.ts"
import { Block, type Bound, get48, headBytes, idAt, lengthAt, sumAt, viewOf } from "./Block.ts"

/**
 * Reads the table `blocks` through one connection. The caller of the trees begins and ends the transactions. All
 * methods throw SQLite's errors as they are, and return bytes that are never overwritten.
 */
export interface BlockSource {
  /** The row of `store_info` with the roots (Roots.ts). */
  readRoots(): string | undefined
  read(id: number): Uint8Array | undefined
  /**
   * Returns the rows joined into one array, in the order of `ids`, because most of the cost of a read is that of its
   * array. The result is checked. If it is wrong in any way, the rows are read one by one.
   */
  readMany(ids: ReadonlyArray<number>): Uint8Array | undefined
}

export interface BlockTable extends BlockSource {
  writeRoots(text: string): void
  /** Inserts the row, or updates it in place. Must not keep `bytes`. */
  write(id: number, bytes: Uint8Array): void
  /** Returns false if there is no such row. */
  delete(id: number): boolean
}

/** `[start, end)` in a family. An undefined `end` is +∞. */
export interface FamilyRange {
  readonly cf: ColumnFamily
  readonly start: Uint8Array
  readonly end: Bound
}

/** Corruption, in a form that can be sent between threads. */
export interface Finding extends FamilyRange {
  readonly cause: string
  /** True if only the value of the key `start` is corrupt. */
  readonly isValue?: boolean
  /** True if SQLite could not read a page. That may be transient. */
  readonly isUnreadable?: boolean
}

export const markedCause = "they were found damaged earlier"

/** Converts an error from a read of `range` into a finding. Rethrows any error that is not about a corrupt page. */
export const findingOfError = ({ cf, end, start }: FamilyRange, cause: unknown): Finding => {
  if (!isCorruptPage(cause)) throw cause
  return { cf, start, end, cause: cause.message, isUnreadable: isUnreadablePage(cause) }
}

/** The same for the value of `key`. */
export const findingOfValue = (cf: ColumnFamily, key: Uint8Array, cause: unknown): Finding => {
  const end = new Uint8Array(key.length + 1)
  end.set(key)
  return { ...findingOfError({ cf, start: new Uint8Array(key), end }, cause), isValue: !isUnreadablePage(cause) }
}

export const sumOfBlock = (view: DataView): number => crc32In(view, 4, view.byteLength, 0) | 0

/** Returns the block if the bytes match their own checksum. That does not show that the block is current. */
export const intactBlock = (bytes: unknown): Block | undefined => {
  if (!isBytes(bytes) || bytes.length < headBytes) return undefined
  const view = viewOf(bytes)
  return sumOfBlock(view) === view.getInt32(0, true) ? new Block(bytes, view) : undefined
}

/** Returns the block if the reference at `at` points to exactly these bytes. */
export const matchingBlock = (bytes: unknown, parent: DataView, at: number): Block | undefined => {
  const block = intactBlock(bytes)
  return block?.sum === parent.getInt32(at + sumAt, true) && block.id === get48(parent, at + idAt) ? block : undefined
}

/** Reads the block to which the reference at `at` points. Throws `wrongContent`, or SQLite's error. */
export const readBlock = (source: BlockSource, parent: DataView, at: number): Block => {
  const id = get48(parent, at + idAt)
  const block = matchingBlock(source.read(id), parent, at)
  if (block === undefined) throw wrongContent(`block ${id} is missing, outdated or corrupt`)
  return block
}

/** A value with its own row. The id is 0 if the value was already lost when the leaf was written. */
export interface ValueRef {
  readonly id: number
  readonly sum: number
  readonly length: number
}

export const valueRefAt = ({ view }: Block, tagAt: number): ValueRef => ({
  id: get48(view, tagAt + idAt),
  sum: view.getInt32(tagAt + sumAt, true),
  length: view.getUint32(tagAt + lengthAt, true)
})

export const isValueOf = ({ length, sum }: ValueRef, bytes: unknown): bytes is Uint8Array =>
  isBytes(bytes) && bytes.length === length && (crc32(bytes) | 0) === sum

/** Throws `wrongContent`, or SQLite's error. */
export const readValue = (source: BlockSource, ref: ValueRef): Uint8Array => {
  const bytes = ref.id === 0 ? undefined : source.read(ref.id)
  if (!isValueOf(ref, bytes)) throw wrongContent("a value is missing, outdated or corrupt")
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** `readMany`, for a caller that reads the rows one by one if there is no result, and thus finds the bad one. */
export const readJoined = (source: BlockSource, ids: ReadonlyArray<number>, length: number): Uint8Array | undefined => {
  try {
    const joined = source.readMany(ids)
    return isBytes(joined) && joined.length === length ? joined : undefined
  } catch (cause) {
    if (isCorruptPage(cause)) return undefined
    throw cause
  }
}

/** The limits of one statement that reads values. Joining longer values would cost more than it saves. */
export const valueBatch = { rows: 64, bytes: 128 * 1024, valueBytes: 16 * 1024 }

/** Reads values in batches. The caller must use `readValue` for those that are undefined. */
export const readValues = (source: BlockSource, refs: ReadonlyArray<ValueRef>): Array<Uint8Array | undefined> => {
  const values = new Array<Uint8Array | undefined>(refs.length).fill(undefined)
  for (let next = 0; next < refs.length;) {
    const [batch, ids]: [Array<number>, Array<number>] = [[], []]
    let bytes = 0
    for (; next < refs.length && ids.length < valueBatch.rows && bytes < valueBatch.bytes; next++) {
      const { id, length } = refs[next]!
      if (id === 0 || length > valueBatch.valueBytes) continue
      batch.push(next)
      ids.push(id)
      bytes += length
    }
    const joined = ids.length > 1 ? readJoined(source, ids, bytes) : undefined
    for (let i = 0, at = 0; joined !== undefined && i < batch.length; i++) {
      const ref = refs[batch[i]!]!
      const value = new Uint8Array(joined.buffer, joined.byteOffset + at, ref.length)
      // A cache recognizes a view by its offset (`owned`), so it would keep the whole batch with the first value.
      if (isValueOf(ref, value)) values[batch[i]!] = at === 0 ? value.slice() : value
      at += ref.length
    }
  }
  return values
}
