/**
 * A write record says how a transaction ended on a key. It is stored in the `write` column family at the commit
 * timestamp, or at the start timestamp for a rollback.
 *
 * The rollback of one transaction and the commit of another can fall on the same timestamp, because async commit
 * calculates its commit timestamps. Then there is one record: the commit, with `hasOverlappedRollback`.
 *
 * The encoding is TiKV's (`components/txn_types/src/write.rs`), without its optional fields. One of those is the "GC
 * fence", which protects a record that is written again after another replica has collected it. ReefKV does not need
 * the fence, because it collects garbage through the Raft log, identically on every replica. The field `V` is
 * ReefKV's own: see `wideValueMaxBytes`.
 */
import type { RowCursor } from "@reefkv/engine"
import { newBytes, Reader, Writer } from "@reefkv/wire"
import { shortValueMaxBytes } from "./LockRecord.ts"
import { readByte, readLetter, readRaw, readWide, unknownLetter } from "./recordBytes.ts"

export type WriteType = "put" | "delete" | "lock" | "rollback"

export interface WriteRecord {
  readonly type: WriteType
  readonly startTs: bigint
  /** The value, if it is short or wide. A long value is stored in the `default` column family at `startTs`. */
  readonly shortValue?: Uint8Array | undefined
  readonly hasOverlappedRollback?: boolean
}

const letters = { put: "P", delete: "D", lock: "L", rollback: "R" } as const
const types: ReadonlyMap<string, WriteType> = new Map([
  ["P", "put"],
  ["D", "delete"],
  ["L", "lock"],
  ["R", "rollback"]
])

const [putLetter, deleteLetter] = [letters.put.charCodeAt(0), letters.delete.charCodeAt(0)]
/** `isChange` for a record that is not decoded. */
export const isStoredChange = (bytes: Uint8Array): boolean => bytes[0] === putLetter || bytes[0] === deleteLetter
export const isStoredDelete = (bytes: Uint8Array): boolean => bytes[0] === deleteLetter

const protectedMark = Uint8Array.of("p".charCodeAt(0))

/** Creates a rollback record. A protected record is kept when a newer rollback replaces older rollback records. */
export const rollbackRecord = (startTs: bigint, isProtected: boolean): WriteRecord => ({
  type: "rollback",
  startTs,
  shortValue: isProtected ? protectedMark : undefined
})

export const isProtectedRollback = ({ shortValue, type }: WriteRecord): boolean =>
  type === "rollback" && shortValue?.length === 1 && shortValue[0] === protectedMark[0]

/** Tells the type of an encoded record without decoding it. */
export const isRollback = (record: Uint8Array): boolean => record[0] === letters.rollback.charCodeAt(0)

/** Puts and deletes change what a read finds; locks and rollbacks do not. */
export const isChange = ({ type }: WriteRecord): boolean => type === "put" || type === "delete"

const [valueLetter, wideValueLetter, overlapLetter] = ["v".charCodeAt(0), "V".charCodeAt(0), "R".charCodeAt(0)]

/**
 * Caches the encoded type and start timestamp of the last record, because most records of a commit begin with the same
 * bytes.
 */
let last: { readonly type: WriteType; readonly startTs: bigint; readonly head: Uint8Array } | undefined

/**
 * Encodes the head of a record. A Writer writes backwards, so the type letter is written last. An ASCII letter encodes
 * as itself in a varint.
 */
const headWriter = new Writer()

const headOf = (type: WriteType, startTs: bigint): Uint8Array => {
  if (last?.type !== type || last.startTs !== startTs) {
    headWriter.reset()
    headWriter.uint64(startTs)
    headWriter.uint32(letters[type].charCodeAt(0))
    last = { type, startTs, head: headWriter.finish() }
  }
  return last.head
}

/** Encodes a write record. The result must not be changed, because equal records can share it. */
export const encodeWrite = ({ hasOverlappedRollback, shortValue, startTs, type }: WriteRecord): Uint8Array => {
  const head = headOf(type, startTs)
  if (shortValue === undefined && !hasOverlappedRollback) return head
  const isWide = shortValue !== undefined && shortValue.length > shortValueMaxBytes
  const valueAt = head.length + (isWide ? 3 : 2)
  const record = newBytes((shortValue ? valueAt + shortValue.length : head.length) + (hasOverlappedRollback ? 1 : 0))
  record.set(head)
  if (shortValue !== undefined) {
    record[head.length] = isWide ? wideValueLetter : valueLetter
    if (isWide) record[valueAt - 2] = shortValue.length >> 8
    record[valueAt - 1] = shortValue.length & 0xff
    record.set(shortValue, valueAt)
  }
  if (hasOverlappedRollback) record[record.length - 1] = overlapLetter
  return record
}

/** Decodes a write record. Throws WireError if the bytes are invalid. */
export const decodeWrite = (bytes: Uint8Array): WriteRecord => {
  const reader = new Reader(bytes)
  const letter = readLetter(reader)
  const type = types.get(letter)
  if (type === undefined) throw unknownLetter(reader, letter)
  const startTs = reader.uint64()
  let shortValue: Uint8Array | undefined
  let hasOverlappedRollback = false
  while (reader.pos < reader.limit) {
    const field = readLetter(reader)
    if (field === "v") shortValue = readRaw(reader, readByte(reader))
    else if (field === "V") shortValue = readWide(reader)
    else if (field === "R") hasOverlappedRollback = true
    else throw unknownLetter(reader, field)
  }
  return { type, startTs, shortValue, hasOverlappedRollback }
}

const varintBytesMax = 10

/** The position of a value in the buffer of a cursor. */
export interface ValueSpan {
  start: number
  end: number
}

/**
 * Sets `span` to the value in the record at the cursor. Returns false if the record has none. Throws the same errors as
 * `decodeWrite`.
 */
export const findShortValue = (row: RowCursor, span: ValueSpan): boolean => {
  const { valueEnd, valueStart, values } = row
  let at = valueStart + 1
  while (at < valueStart + varintBytesMax && values[at]! >= 0x80) at++
  let isValid = values[at++]! < 0x80
  let hasValue = false
  while (isValid && at < valueEnd) {
    const letter = values[at++]
    const isWide = letter === wideValueLetter
    if (isWide ? at + 1 < valueEnd : letter === valueLetter && at < valueEnd) {
      const length = isWide ? (values[at++]! << 8) | values[at++]! : values[at++]!
      span.start = at
      at += length
      span.end = at
      hasValue = true
    } else isValid = letter === overlapLetter
  }
  if (!isValid || at !== valueEnd) decodeWrite(row.value())
  return hasValue
}

/** Copies the start timestamp of the valid record at `start` to `out`, encoded like the suffix of a versioned key. */
export const putStartTs = (record: Uint8Array, start: number, out: Uint8Array, outStart: number): void => {
  let low = 0
  let high = 0
  for (let at = start + 1, shift = 0; ; at++, shift += 7) {
    const bits = record[at]! & 0x7f
    if (shift <= 28) low |= bits << shift
    if (shift >= 28) high |= shift === 28 ? bits >>> 4 : bits << (shift - 32)
    if (record[at]! < 0x80) break
  }
  for (let i = 0; i < 4; i++) {
    out[outStart + i] = ~(high >>> (24 - 8 * i))
    out[outStart + 4 + i] = ~(low >>> (24 - 8 * i))
  }
}
