/** Rows of the write family as a scan meets them. It decides about most of them by their bytes, without decoding or copying. */
import { type ReadView, versionBytes } from "@reefkv/engine"
import { appendTimestamp, EMPTY, nextKey, TIMESTAMP_MAX, timestampOf } from "@reefkv/wire"
import { newBytes } from "@reefkv/wire/internal"
import { MvccReader, type Version } from "./MvccReader.ts"
import { decodeWrite, type WriteRecord } from "./WriteRecord.ts"

/** A put or a delete. */
export interface Change extends Version {
  readonly isPut: boolean
  readonly versioned: Uint8Array
}

const [putLetter, deleteLetter] = ["P".charCodeAt(0), "D".charCodeAt(0)]

class RowChange implements Change {
  readonly isPut: boolean
  readonly versioned: Uint8Array
  private readonly record: Uint8Array

  constructor(versioned: Uint8Array, record: Uint8Array) {
    this.isPut = record[0] === putLetter
    this.versioned = versioned
    this.record = record
  }
  get commitTs(): bigint {
    return timestampOf(this.versioned)
  }
  get write(): WriteRecord {
    return decodeWrite(this.record)
  }
}

/** Undefined for a lock or a rollback. Throws WireError for a record of no known type. */
export const changeIn = (versioned: Uint8Array, record: Uint8Array): Change | undefined => {
  if (record[0] === putLetter || record[0] === deleteLetter) return new RowChange(versioned, record)
  decodeWrite(record)
  return undefined
}

/** From the end, where neighbouring keys differ. */
export const areOfOneKey = (a: Uint8Array, b: Uint8Array): boolean => {
  if (a.length !== b.length) return false
  for (let at = a.length - versionBytes - 1; at >= 0; at--) if (a[at] !== b[at]) return false
  return true
}

/** Compares the timestamps with which both end. */
export const isNewerThan = (versioned: Uint8Array, other: Uint8Array): boolean => {
  for (let i = versioned.length - versionBytes, j = other.length - versionBytes; j < other.length; i++, j++)
    if (versioned[i] !== other[j]) return versioned[i]! < other[j]!
  return false
}

/** The key in stored form, in a slab. */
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
  return (
    version && { ...version, isPut: version.write.type === "put", versioned: appendTimestamp(stored, version.commitTs) }
  )
}

export interface Visible {
  readonly change: Change | undefined
  /** The key has a put or a delete that is too new for the read. */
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
