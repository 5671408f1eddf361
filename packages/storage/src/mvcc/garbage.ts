/**
 * Which versions of a key are garbage when no read is below a safe point:
 *
 *   safe point 100      put@120  put@90  rollback@80  delete@70  put@60
 *                       keep     keep    garbage      garbage    garbage       reads at 100 and above find put@90
 *
 *                       put@120  delete@90  put@60
 *                       keep     garbage    garbage                            they find nothing, as before
 *
 * Locks of transactions below the safe point must be gone before: the record of a primary key can be garbage, and it is what
 * decides about the other locks.
 */
import type { WriteCommand } from "@reefkv/core"
import type { ReadView } from "@reefkv/engine"
import {
  appendTimestamp,
  decodeMemcomparable,
  equalBytes,
  type KeyRange,
  keyOfVersioned,
  timestampOf
} from "@reefkv/wire"
import type { MvccKey } from "./MvccKey.ts"
import { MvccReader, type Version } from "./MvccReader.ts"
import { decodeWrite, isChange } from "./WriteRecord.ts"

/** Looks at the versions of one key, the newest first. */
class VersionSieve {
  private readonly safePoint: bigint
  private isVisibleFound = false

  constructor(safePoint: bigint) {
    this.safePoint = safePoint
  }

  isGarbage({ commitTs, write }: Version): boolean {
    if (commitTs > this.safePoint) return false
    if (this.isVisibleFound || !isChange(write)) return true
    this.isVisibleFound = true
    return write.type === "delete"
  }
}

/** Deletes garbage of the key. At most `max` versions; more are left for another time. */
export const deleteGarbage = (
  view: ReadView,
  key: MvccKey,
  safePoint: bigint,
  max: number
): ReadonlyArray<WriteCommand> => {
  const sieve = new VersionSieve(safePoint)
  const garbage: Array<Version> = []
  new MvccReader(view).everyVersion(key, (version) => {
    if (sieve.isGarbage(version)) garbage.push(version)
    return true
  })
  // The oldest first: a part of the deletes must not bring an older version back to light.
  const writes: Array<WriteCommand> = []
  for (const { commitTs, write } of garbage.reverse().slice(0, max)) {
    writes.push({ type: "delete", cf: "write", key: appendTimestamp(key.stored, commitTs) })
    if (write.type === "put" && write.shortValue === undefined) {
      writes.push({ type: "delete", cf: "default", key: appendTimestamp(key.stored, write.startTs) })
    }
  }
  return writes
}

export interface FoundGarbage {
  /** Keys with garbage, in stored form. */
  readonly keys: ReadonlyArray<Uint8Array>
  /** What was not searched yet. */
  readonly rest: KeyRange | undefined
}

/** Searches the first `entries` records of the range, and a little more: the last key is searched to its end. It stops earlier if the deletes would take `bytesMax`. */
export const findGarbage = (
  view: ReadView,
  { end, start }: KeyRange,
  safePoint: bigint,
  entries: number,
  bytesMax = Number.POSITIVE_INFINITY
): FoundGarbage => {
  const keys: Array<Uint8Array> = []
  let sieve = new VersionSieve(safePoint)
  let current: Uint8Array | undefined
  let isDirty = false
  let seen = 0
  let deletedBytes = 0
  let rest: KeyRange | undefined
  view.scan("write", { start, end, limit: Number.MAX_SAFE_INTEGER }, (versioned, bytes) => {
    const stored = keyOfVersioned(versioned)
    if (current === undefined || !equalBytes(stored, current)) {
      if (seen >= entries || deletedBytes >= bytesMax) {
        rest = { start: stored, end }
        return false
      }
      current = stored
      isDirty = false
      sieve = new VersionSieve(safePoint)
    }
    seen++
    if (!isDirty && sieve.isGarbage({ commitTs: timestampOf(versioned), write: decodeWrite(bytes) })) {
      isDirty = true
      keys.push(stored)
    }
    // Every older version may be garbage too, in two families.
    if (isDirty) deletedBytes += 2 * versioned.length
    return true
  })
  return { keys, rest }
}

export const keyOfStored = (stored: Uint8Array): MvccKey => ({ user: decodeMemcomparable(stored), stored })
