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
   * True for the isolation level RCCheckTS, at which a read fails if the key has a version newer than `ts`. The client
   * can then reuse an old timestamp, and needs to request a new one only after such a failure.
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
 * Builds the read options from a request's context. Throws KeyFailure for an unsupported isolation level. With
 * `needCommitTs`, values are never taken from locks, because a lock does not contain its transaction's commit
 * timestamp.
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
  // A read of the newest version can ignore the lock if the transaction has not committed yet. Only the primary lock of
  // a two-phase commit proves that, because other keys can still be locked after the commit.
  const isBeforeCommit = equalBytes(key.user, lock.primary) && lock.secondaries === undefined
  return !(read.ts === TIMESTAMP_MAX && isBeforeCommit && !read.isReplicaRead)
}

export interface FoundValue {
  readonly value: Uint8Array
  readonly commitTs: bigint
}

/** The decoded newest version of a key, which engines cache for the next read (`ReadView.firstVersion`). */
class Newest implements Derived {
  readonly commitTs: bigint
  /** The value, or undefined if the version is a delete. */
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

/**
 * Decodes a key's newest record for the cache. Returns undefined for a lock or rollback record, because the value is
 * then in an older version.
 */
const newestOf: Derive = (versioned, bytes, view) => {
  const write = decodeWrite(bytes)
  if (!isChange(write)) return undefined
  const value = write.type === "put" ? (write.shortValue ?? valueAt(view, keyOfVersioned(versioned), write)) : undefined
  return new Newest(timestampOf(versioned), value)
}

/**
 * Checks a lock that blocks the read. Throws KeyFailure unless the client has said that the lock's transaction has
 * committed.
 */
export const checkCommitted = (key: MvccKey, lock: LockRecord, read: MvccRead): void => {
  if (read.committed.includes(lock.startTs)) return
  throw read.onlyNewest ? notNewest(key, read.ts, lock) : keyIsLocked(key, lock)
}

/**
 * Reads the value from a blocking lock whose transaction is known to have committed. Throws KeyFailure for any other
 * blocking lock.
 */
const readLocked = (reader: MvccReader, key: MvccKey, lock: LockRecord, read: MvccRead): FoundValue | undefined => {
  checkCommitted(key, lock, read)
  return lock.type === "put" ? { value: reader.valueOf(key, lock), commitTs: 0n } : undefined
}

/** Returns the newest timestamp whose versions matter to the read. */
export const latestTs = ({ onlyNewest, ts }: MvccRead): bigint => (onlyNewest ? TIMESTAMP_MAX : ts)

/** Throws KeyFailure if `change`, the newest put or delete up to `latestTs`, is newer than the read. */
export const checkNotNewer = (read: MvccRead, key: MvccKey, change: Version): void => {
  if (change.commitTs > read.ts) throw notNewest(key, read.ts, change)
}

/** Reads a key. Returns undefined if it does not exist at the read's timestamp. Throws KeyFailure if it is locked. */
export const readKey = (reader: MvccReader, key: MvccKey, read: MvccRead): FoundValue | undefined => {
  const found = findKey(reader, key, read)
  if (found === undefined || "value" in found) return found
  return { value: reader.valueOf(key, found.write), commitTs: found.commitTs }
}

/**
 * Like `readKey`, but returns the put's version instead of its value, unless the value came from a lock or the engine's
 * cache.
 */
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
