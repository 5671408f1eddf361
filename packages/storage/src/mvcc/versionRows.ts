/** Rows of the write family as a scan meets them. It decides about most of them by their bytes, without decoding or copying. */
import { versionBytes } from "@reefkv/engine"
import { timestampOf } from "@reefkv/wire"
import { newBytes } from "@reefkv/wire/internal"
import type { Version } from "./MvccReader.ts"
import { decodeWrite, type WriteRecord } from "./WriteRecord.ts"

/** A put or a delete. */
export interface Change extends Version {
  readonly isPut: boolean
}

const [putLetter, deleteLetter] = ["P".charCodeAt(0), "D".charCodeAt(0)]

class RowChange implements Change {
  readonly isPut: boolean
  private readonly versioned: Uint8Array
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

/** `suffix` is a timestamp as a versioned key ends with it. */
export const isNewerThan = (versioned: Uint8Array, suffix: Uint8Array): boolean => {
  const from = versioned.length - versionBytes
  for (let i = 0; i < versionBytes; i++) if (versioned[from + i] !== suffix[i]) return versioned[from + i]! < suffix[i]!
  return false
}

/** The key in stored form, in a slab. */
export const storedIn = (versioned: Uint8Array): Uint8Array => {
  const stored = newBytes(Math.max(0, versioned.length - versionBytes))
  for (let at = 0; at < stored.length; at++) stored[at] = versioned[at]!
  return stored
}
