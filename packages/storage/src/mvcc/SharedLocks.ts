/**
 * The shared pessimistic locks of several transactions on one key. Each lock prevents other transactions from changing
 * the key, but not from taking a shared lock too. TiDB uses shared locks to check foreign keys.
 *
 *   free ──shared lock──▶ shared ──more transactions──▶ shared ──exclusive request──▶ closed ──last one ends──▶ free
 *
 * A closed key accepts no further transactions, so that the exclusive request is not starved. Shared locks are never on
 * a transaction's primary key, hold no values, and do not block reads.
 *
 * The encoding is TiKV's (`SharedLocks` in `components/txn_types/src/lock.rs`).
 */
import { EMPTY, kvrpcpb, Reader } from "@reefkv/wire"
import { decodeLock, encodeLock, type LockRecord, lockInfoOf } from "./LockRecord.ts"
import type { MvccKey } from "./MvccKey.ts"
import { RecordWriter, readByte, readLetter, readSized, unknownLetter } from "./recordBytes.ts"

/** The maximum number of transactions that share one key. Further transactions wait, as if the key were closed. */
export const sharersMax = 256

export interface SharedLocks {
  readonly type: "shared"
  /** One lock for each transaction, of type "pessimistic" or "lock". */
  readonly locks: ReadonlyArray<LockRecord>
  readonly isClosed: boolean
}

/** What the lock family holds for a key. */
export type StoredLock = LockRecord | SharedLocks

export const locksIn = (stored: StoredLock): ReadonlyArray<LockRecord> =>
  stored.type === "shared" ? stored.locks : [stored]

export const noSharedLocks: SharedLocks = { type: "shared", locks: [], isClosed: false }

export const acceptsSharer = ({ isClosed, locks }: SharedLocks): boolean => !isClosed && locks.length < sharersMax

/** Adds `lock`, and replaces any earlier lock of the same transaction. */
export const withLock = (shared: SharedLocks, lock: LockRecord): SharedLocks => {
  const { locks } = withoutLock(shared, lock.startTs)
  return { ...shared, locks: [...locks, lock] }
}

export const withoutLock = (shared: SharedLocks, startTs: bigint): SharedLocks => ({
  ...shared,
  locks: shared.locks.filter((lock) => lock.startTs !== startTs)
})

const letter = "H"
const closedFlag = 1

export const encodeSharedLocks = ({ isClosed, locks }: SharedLocks): Uint8Array => {
  const out = new RecordWriter()
  out.letter(letter)
  if (isClosed) {
    out.letter("i")
    out.byte(closedFlag)
  }
  out.letter("h")
  out.varint(BigInt(locks.length))
  for (const lock of locks) out.sized(encodeLock(lock))
  return out.finish()
}

/** Decodes an exclusive lock or a set of shared locks. Throws WireError if the bytes are invalid. */
export const decodeStoredLock = (bytes: Uint8Array): StoredLock => {
  if (bytes[0] !== letter.charCodeAt(0)) return decodeLock(bytes)
  const reader = new Reader(bytes)
  readByte(reader)
  const locks: Array<LockRecord> = []
  let isClosed = false
  while (reader.pos < reader.limit) {
    const field = readLetter(reader)
    if (field === "i") isClosed = (readByte(reader) & closedFlag) !== 0
    else if (field === "h") for (let left = reader.uint53(); left > 0; left--) locks.push(decodeLock(readSized(reader)))
    else throw unknownLetter(reader, field)
  }
  return { type: "shared", locks, isClosed }
}

/**
 * Describes shared locks for a client. The details are in `sharedLockInfos`, and the top-level fields identify no
 * transaction.
 */
export const sharedLockInfoOf = (key: MvccKey, { locks }: SharedLocks): kvrpcpb.LockInfo =>
  kvrpcpb.LockInfo.create({
    key: key.user,
    primaryLock: EMPTY,
    lockType: kvrpcpb.Op.SharedLock,
    sharedLockInfos: locks.map((lock) => lockInfoOf(key, lock))
  })
