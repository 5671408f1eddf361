/**
 * How a transaction ended on a key, in the write family at its commit timestamp; a rollback is at the start timestamp.
 *
 * The rollback of one transaction and the commit of another can fall on the same timestamp, since commit timestamps of
 * async commit are calculated. Then there is one record, the commit with `hasOverlappedRollback`.
 *
 * Bytes as in TiKV (`components/txn_types/src/write.rs`), without its optional fields. TiKV's "GC fence" is one of them: it
 * protects a record that is written again after another replica has collected it. Here garbage is collected through the
 * log, the same on every replica.
 */
import type { RowCursor } from "@reefkv/engine/internal"
import { Reader, Writer } from "@reefkv/wire"
import { newBytes } from "@reefkv/wire/internal"
import { readByte, readLetter, readRaw, unknownLetter } from "./recordBytes.ts"

export type WriteType = "put" | "delete" | "lock" | "rollback"

export interface WriteRecord {
  readonly type: WriteType
  readonly startTs: bigint
  /** A longer value is in the default family at `startTs`. */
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

/** A protected rollback stays when a newer rollback replaces older ones. */
export const rollbackRecord = (startTs: bigint, isProtected: boolean): WriteRecord => ({
  type: "rollback",
  startTs,
  shortValue: isProtected ? protectedMark : undefined
})

export const isProtectedRollback = ({ shortValue, type }: WriteRecord): boolean =>
  type === "rollback" && shortValue?.length === 1 && shortValue[0] === protectedMark[0]

/** Puts and deletes change what a read finds; locks and rollbacks do not. */
export const isChange = ({ type }: WriteRecord): boolean => type === "put" || type === "delete"

const [valueLetter, overlapLetter] = ["v".charCodeAt(0), "R".charCodeAt(0)]

/** The type and start timestamp of the last record, with their bytes. Most records of a commit begin alike. */
let last: { readonly type: WriteType; readonly startTs: bigint; readonly head: Uint8Array } | undefined

/** It writes from the end, and a letter is its own variable-length integer. */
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

/** The result must not be changed, because equal records can share it. */
export const encodeWrite = ({ hasOverlappedRollback, shortValue, startTs, type }: WriteRecord): Uint8Array => {
  const head = headOf(type, startTs)
  if (shortValue === undefined && !hasOverlappedRollback) return head
  const at = head.length
  const record = newBytes(at + (shortValue ? 2 + shortValue.length : 0) + (hasOverlappedRollback ? 1 : 0))
  record.set(head)
  if (shortValue !== undefined) {
    record[at] = valueLetter
    record[at + 1] = shortValue.length
    record.set(shortValue, at + 2)
  }
  if (hasOverlappedRollback) record[record.length - 1] = overlapLetter
  return record
}

/** Throws WireError for bytes that are no write record. */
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
    else if (field === "R") hasOverlappedRollback = true
    else throw unknownLetter(reader, field)
  }
  return { type, startTs, shortValue, hasOverlappedRollback }
}

const [shortValueLetter, rollbackLetter] = ["v".charCodeAt(0), "R".charCodeAt(0)]
const varintBytesMax = 10

/**
 * Where the short value of the record at a cursor begins, or -1 if it has none. The byte before the value is its length. Throws the
 * same errors as `decodeWrite`.
 */
export const shortValueStart = (row: RowCursor): number => {
  const { valueEnd, valueStart, values } = row
  let at = valueStart + 1
  while (at < valueStart + varintBytesMax && values[at]! >= 0x80) at++
  let isValid = values[at++]! < 0x80
  let start = -1
  while (isValid && at < valueEnd) {
    const letter = values[at++]
    if (letter === shortValueLetter && at < valueEnd) {
      start = at + 1
      at = start + values[at]!
    } else isValid = letter === rollbackLetter
  }
  if (!isValid || at !== valueEnd) decodeWrite(row.value())
  return start
}

/** Writes the start timestamp of the valid record at `start` in the form with which a versioned key ends. */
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
