/** Reads at a timestamp: the newest value committed at or before it. */
import type { Derive, Derived } from "@reefkv/engine"
import { equalBytes, keyOfVersioned, kvrpcpb, TIMESTAMP_MAX, timestampOf } from "@reefkv/wire"
import { aborted, keyIsLocked, notNewest } from "./KeyFailure.ts"
import type { LockRecord } from "./LockRecord.ts"
import type { MvccKey } from "./MvccKey.ts"
import { type MvccReader, type Version, valueAt } from "./MvccReader.ts"
import { decodeWrite, isChange } from "./WriteRecord.ts"

export interface MvccRead {
  readonly ts: bigint
  /** False for isolation level RC, which sees the newest committed value whatever is locked. */
  readonly checksLocks: boolean
  /**
   * Isolation level RCCheckTS: the value must be the newest one, not only the newest at `ts`. The client guesses a timestamp
   * with it, and saves the request for a current one if the guess is good enough.
   */
  readonly onlyNewest: boolean
  /** Transactions that are rolled back or will commit after `ts`. Their locks are ignored. */
  readonly ignored: ReadonlyArray<bigint>
  /** Transactions that have committed before `ts`. The values in their locks are read. */
  readonly committed: ReadonlyArray<bigint>
  readonly isReplicaRead: boolean
}

const levels: ReadonlyArray<number> = [
  kvrpcpb.IsolationLevel.SI,
  kvrpcpb.IsolationLevel.RC,
  kvrpcpb.IsolationLevel.RCCheckTS
]

/**
 * Throws KeyFailure for an isolation level that is not supported. With `needCommitTs` the values in locks are not read, because a
 * lock does not have its transaction's commit timestamp.
 */
export const readOf = (context: kvrpcpb.Context | undefined, ts: bigint, needCommitTs = false): MvccRead => {
  const level = context?.isolationLevel ?? kvrpcpb.IsolationLevel.SI
  if (!levels.includes(level)) {
    throw aborted(`isolation level ${level} is not supported, only SI (0), RC (1) and RCCheckTS (2)`)
  }
  return {
    ts,
    checksLocks: level !== kvrpcpb.IsolationLevel.RC,
    onlyNewest: level === kvrpcpb.IsolationLevel.RCCheckTS,
    ignored: context?.resolvedLocks ?? [],
    committed: needCommitTs ? [] : (context?.committedLocks ?? []),
    isReplicaRead: (context?.replicaRead || context?.staleRead) ?? false
  }
}

/**
 * True if the lock's transaction may commit at or before the read's timestamp. Source: tikv `check_ts_conflict_si` in
 * `components/txn_types/src/lock.rs`.
 */
export const blocksRead = (read: MvccRead, key: MvccKey, lock: LockRecord): boolean => {
  if (lock.type === "lock" || lock.type === "pessimistic" || read.ignored.includes(lock.startTs)) return false
  if (read.onlyNewest) return true
  if (lock.startTs > read.ts || lock.minCommitTs > read.ts) return false
  // A read of the newest version may return the value before the commit, because it has not happened yet. But only the
  // lock of the primary key proves that: another key can still be locked after the commit.
  const isBeforeCommit = equalBytes(key.user, lock.primary) && lock.secondaries === undefined
  return !(read.ts === TIMESTAMP_MAX && isBeforeCommit && !read.isReplicaRead)
}

export interface FoundValue {
  readonly value: Uint8Array
  readonly commitTs: bigint
}

/** The newest version of a key, as engines keep it for the next read (`ReadView.firstVersion`). */
class Newest implements Derived {
  readonly commitTs: bigint
  /** Undefined if the version is a delete. */
  readonly found: FoundValue | undefined
  readonly bytes: number

  constructor(commitTs: bigint, value: Uint8Array | undefined) {
    this.commitTs = commitTs
    this.found = value && { value, commitTs }
    this.bytes = newestBytes + (value?.length ?? 0)
  }
}
/** Memory of a `Newest` without its value, roughly. */
const newestBytes = 100

/** Undefined for a lock or a rollback: then the value is in an older version. */
const newestOf: Derive = (versioned, bytes, view) => {
  const write = decodeWrite(bytes)
  if (!isChange(write)) return undefined
  const value = write.type === "put" ? (write.shortValue ?? valueAt(view, keyOfVersioned(versioned), write)) : undefined
  return new Newest(timestampOf(versioned), value)
}

/** For a lock that blocks the read. Throws KeyFailure unless its transaction is known as committed. */
export const checkCommitted = (key: MvccKey, lock: LockRecord, read: MvccRead): void => {
  if (read.committed.includes(lock.startTs)) return
  throw read.onlyNewest ? notNewest(key, read.ts, lock) : keyIsLocked(key, lock)
}

/** The value under such a lock. */
const readLocked = (reader: MvccReader, key: MvccKey, lock: LockRecord, read: MvccRead): FoundValue | undefined => {
  checkCommitted(key, lock, read)
  return lock.type === "put" ? { value: reader.valueOf(key, lock), commitTs: 0n } : undefined
}

/** Versions after this timestamp do not matter to the read. */
export const latestTs = ({ onlyNewest, ts }: MvccRead): bigint => (onlyNewest ? TIMESTAMP_MAX : ts)

/** `change`: the newest put or delete up to `latestTs`. Throws KeyFailure if it is newer than the read. */
export const checkNotNewer = (read: MvccRead, key: MvccKey, change: Version): void => {
  if (change.commitTs > read.ts) throw notNewest(key, read.ts, change)
}

/** Undefined if the key does not exist at that timestamp. Throws KeyFailure if it is locked. */
export const readKey = (reader: MvccReader, key: MvccKey, read: MvccRead): FoundValue | undefined => {
  const found = findKey(reader, key, read)
  if (found === undefined || "value" in found) return found
  return { value: reader.valueOf(key, found.write), commitTs: found.commitTs }
}

/** The same, but it returns the put instead of its value unless that is at hand. */
export const findKey = (reader: MvccReader, key: MvccKey, read: MvccRead): FoundValue | Version | undefined => {
  const lock = read.checksLocks ? reader.lock(key) : undefined
  if (lock !== undefined && blocksRead(read, key, lock)) return readLocked(reader, key, lock, read)
  const newest = reader.view.firstVersion?.(key.stored, newestOf)
  if (newest instanceof Newest && newest.commitTs <= read.ts) return newest.found
  const change = reader.newestChange(key, latestTs(read))
  if (change === undefined) return undefined
  checkNotNewer(read, key, change)
  return change.write.type === "put" ? change : undefined
}
