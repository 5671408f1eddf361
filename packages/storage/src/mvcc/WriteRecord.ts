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
import { Reader } from "@reefkv/wire"
import { RecordWriter, readByte, readLetter, readRaw, unknownLetter } from "./recordBytes.ts"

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

export const encodeWrite = (write: WriteRecord): Uint8Array => {
  const out = new RecordWriter()
  out.letter(letters[write.type])
  out.varint(write.startTs)
  if (write.shortValue !== undefined) {
    out.letter("v")
    out.byte(write.shortValue.length)
    out.raw(write.shortValue)
  }
  if (write.hasOverlappedRollback) out.letter("R")
  return out.finish()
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
