/**
 * Helpers for the rows of the `write` column family during a scan. Most of them work on the raw bytes, without decoding
 * or copying.
 */

import type { RowCursor } from "@reefkv/engine"
import { type ReadView, versionBytes } from "@reefkv/engine"
import { appendTimestamp, copyInto, EMPTY, newBytes, nextKey, TIMESTAMP_MAX, timestampOf } from "@reefkv/wire"
import { MvccReader } from "./MvccReader.ts"
import { decodeWrite, encodeWrite } from "./WriteRecord.ts"

/** A put or a delete. */
export interface Change {
  readonly commitTs: bigint
  readonly isPut: boolean
  readonly versioned: Uint8Array
  readonly record: Uint8Array
}

const [putLetter, deleteLetter] = ["P".charCodeAt(0), "D".charCodeAt(0)]

class RowChange implements Change {
  readonly isPut: boolean
  readonly versioned: Uint8Array
  readonly record: Uint8Array

  constructor(versioned: Uint8Array, record: Uint8Array) {
    this.isPut = record[0] === putLetter
    this.versioned = versioned
    this.record = record
  }
  get commitTs(): bigint {
    return timestampOf(this.versioned)
  }
}

/**
 * Wraps a put or delete record. Returns undefined for a lock or a rollback. Throws WireError for an unknown record
 * type.
 */
const changeIn = (versioned: Uint8Array, record: Uint8Array): Change | undefined => {
  if (record[0] === putLetter || record[0] === deleteLetter) return new RowChange(versioned, record)
  decodeWrite(record)
  return undefined
}

/** True for a put or a delete, false for a lock or a rollback. Throws WireError for a record of no known type. */
export const isChangeAt = (row: RowCursor): boolean => {
  const letter = row.valueStart < row.valueEnd ? row.values[row.valueStart] : undefined
  if (letter === putLetter || letter === deleteLetter) return true
  decodeWrite(row.value())
  return false
}

/** Returns true if the row is a put, and false if it is a delete. The row must be one of the two. */
export const isPutAt = (row: RowCursor): boolean => row.values[row.valueStart] === putLetter

/** Returns true if both rows are versions of the same key. It compares from the end, where neighbouring keys differ. */
export const areOfOneKey = (a: RowCursor, b: RowCursor): boolean => {
  const length = a.keyEnd - a.keyStart
  if (length !== b.keyEnd - b.keyStart) return false
  for (let at = length - versionBytes - 1; at >= 0; at--)
    if (a.keys[a.keyStart + at] !== b.keys[b.keyStart + at]) return false
  return true
}

/** Returns true if the timestamp at the end of `row`'s key is newer than that of `other`. */
export const isNewerThan = (row: RowCursor, other: RowCursor): boolean => {
  for (let i = row.keyEnd - versionBytes, j = other.keyEnd - versionBytes; j < other.keyEnd; i++, j++)
    if (row.keys[i] !== other.keys[j]) return row.keys[i]! < other.keys[j]!
  return false
}

/** Returns the stored key of the row at a cursor, without its timestamp. */
export const storedAt = ({ keyEnd, keyStart, keys }: RowCursor): Uint8Array => {
  const stored = newBytes(Math.max(0, keyEnd - keyStart - versionBytes))
  copyInto(keys, keyStart, stored.length, stored, 0)
  return stored
}

/** Returns a versioned key without its timestamp. The copy is allocated in a slab. */
export const storedIn = (versioned: Uint8Array): Uint8Array => {
  const stored = newBytes(Math.max(0, versioned.length - versionBytes))
  for (let at = 0; at < stored.length; at++) stored[at] = versioned[at]!
  return stored
}

/** The bound after all versions of a key in stored form. */
export const afterVersions = (stored: Uint8Array): Uint8Array => nextKey(appendTimestamp(stored, 0n))

/** The newest put or delete of a key at or before `ts`. */
export const changeAt = (view: ReadView, stored: Uint8Array, ts: bigint): Change | undefined => {
  const version = new MvccReader(view).newestChange({ user: EMPTY, stored }, ts)
  return version && new RowChange(appendTimestamp(stored, version.commitTs), encodeWrite(version.write))
}

export interface Visible {
  readonly change: Change | undefined
  /** True if the key has a put or a delete that is too new for the read. */
  readonly hasNewer: boolean
}

/** Looks up what a read at `ts` sees of these stored keys. */
export const visibleAt = (view: ReadView, keys: ReadonlyArray<Uint8Array>, ts: bigint): Array<Visible> => {
  const rows = keys.length > 1 ? view.firstVersions?.(keys) : undefined
  return keys.map((stored, at) => {
    const row = rows?.[at]
    const newest = (row && changeIn(row.key, row.value)) ?? changeAt(view, stored, TIMESTAMP_MAX)
    const hasNewer = newest !== undefined && newest.commitTs > ts
    return { change: hasNewer ? changeAt(view, stored, ts) : newest, hasNewer }
  })
}
