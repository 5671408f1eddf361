/** Reads the locks, versions and values of keys from one view of a region. */
import { EngineError, type ReadView } from "@reefkv/engine"
import {
  appendTimestamp,
  decodeMemcomparable,
  printable,
  slabVersioned,
  TIMESTAMP_MAX,
  timestampOf
} from "@reefkv/wire"
import type { LockRecord } from "./LockRecord.ts"
import type { MvccKey } from "./MvccKey.ts"
import { decodeStoredLock, type StoredLock } from "./SharedLocks.ts"
import { decodeWrite, isChange, type WriteRecord } from "./WriteRecord.ts"

export interface Version {
  readonly commitTs: bigint
  readonly write: WriteRecord
}

/** How a transaction ended on one key. */
export type TxnOutcome =
  | { readonly type: "committed"; readonly commitTs: bigint }
  | { readonly type: "rolledBack" }
  /**
   * The key has no record of the transaction. `overlapped` is another transaction's commit at this transaction's start
   * timestamp, which is where a rollback record would be stored.
   */
  | { readonly type: "unknown"; readonly overlapped: Version | undefined }

/** Returns the value that a put wrote to the key `stored`. */
export const valueAt = (
  view: ReadView,
  stored: Uint8Array,
  { shortValue, startTs }: WriteRecord | LockRecord
): Uint8Array => {
  const value = shortValue ?? view.get("default", slabVersioned(stored, startTs))
  if (value !== undefined) return value
  throw missingValue(stored, startTs)
}

export const missingValue = (stored: Uint8Array, startTs: bigint): EngineError =>
  new EngineError({
    reason: "corrupt",
    message: `the value that ${printable(decodeMemcomparable(stored))} got from transaction ${startTs} is missing`,
    cf: "default",
    key: appendTimestamp(stored, startTs)
  })

export class MvccReader {
  readonly view: ReadView

  constructor(view: ReadView) {
    this.view = view
  }

  storedLock(key: MvccKey): StoredLock | undefined {
    const bytes = this.view.get("lock", key.stored)
    return bytes === undefined ? undefined : decodeStoredLock(bytes)
  }

  /** Returns the key's exclusive lock, or undefined if the key is unlocked or has shared locks. */
  lock(key: MvccKey): LockRecord | undefined {
    const stored = this.storedLock(key)
    return stored?.type === "shared" ? undefined : stored
  }

  /** The newest version of any type, at or before `ts`. */
  newest(key: MvccKey, ts = TIMESTAMP_MAX): Version | undefined {
    let found: Version | undefined
    this.scan(key, ts, 0n, 1, (version) => {
      found = version
      return false
    })
    return found
  }

  /** The newest put or delete at or before `ts`. */
  newestChange(key: MvccKey, ts = TIMESTAMP_MAX): Version | undefined {
    const newest = this.newest(key, ts)
    if (newest === undefined || isChange(newest.write) || newest.commitTs === 0n) return newest
    let found: Version | undefined
    this.scan(key, newest.commitTs - 1n, 0n, Number.MAX_SAFE_INTEGER, (version) => {
      if (!isChange(version.write)) return true
      found = version
      return false
    })
    return found
  }

  /** The newest put at or before `ts`, unless a delete follows it. */
  newestPut(key: MvccKey, ts = TIMESTAMP_MAX): Version | undefined {
    const change = this.newestChange(key, ts)
    return change?.write.type === "put" ? change : undefined
  }

  /** The value that a put wrote. */
  valueOf(key: MvccKey, record: WriteRecord | LockRecord): Uint8Array {
    return valueAt(this.view, key.stored, record)
  }

  /** True if the transaction has stored a value for the key in the default family. */
  hasLongValue(key: MvccKey, startTs: bigint): boolean {
    return this.view.get("default", appendTimestamp(key.stored, startTs)) !== undefined
  }

  outcome(key: MvccKey, startTs: bigint): TxnOutcome {
    let outcome: TxnOutcome = { type: "unknown", overlapped: undefined }
    this.scan(key, TIMESTAMP_MAX, startTs, Number.MAX_SAFE_INTEGER, (version) => {
      const { commitTs, write } = version
      if (write.startTs === startTs) {
        outcome = write.type === "rollback" ? { type: "rolledBack" } : { type: "committed", commitTs }
        return false
      }
      if (commitTs === startTs) {
        outcome = write.hasOverlappedRollback ? { type: "rolledBack" } : { type: "unknown", overlapped: version }
      }
      return commitTs !== startTs
    })
    return outcome
  }

  /** All versions, the newest first, until `visit` returns false. */
  everyVersion(key: MvccKey, visit: (version: Version) => boolean): void {
    this.scan(key, TIMESTAMP_MAX, 0n, Number.MAX_SAFE_INTEGER, visit)
  }

  /** Versions with `from >= commitTs >= to`, the newest first, until `visit` returns false. */
  private scan(key: MvccKey, from: bigint, to: bigint, limit: number, visit: (version: Version) => boolean): void {
    const options = {
      start: slabVersioned(key.stored, from),
      end: slabVersioned(key.stored, to, 1),
      limit,
      versions: true
    }
    this.view.scan("write", options, (versioned, bytes) =>
      visit({ commitTs: timestampOf(versioned), write: decodeWrite(bytes) })
    )
  }
}
