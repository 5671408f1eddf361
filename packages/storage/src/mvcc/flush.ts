/**
 * Flush, the prewrite of pipelined transactions. Such a transaction is too large for its client's memory, so the client writes
 * its changes in parts while it runs:
 *
 *   changes ──flush 1──▶ locks      a key that changes again gets a lock with the newer value
 *   changes ──flush 2──▶ locks      own changes are read back with KvBufferBatchGet
 *   commit of the primary key, then KvResolveLock for all other keys
 *
 * Flushes can arrive more than once and out of order; `generation` is their number, and an older one changes nothing.
 * Pipelined transactions are optimistic and commit in two phases. Source: tikv `src/storage/txn/commands/flush.rs`.
 */
import { kvrpcpb } from "@reefkv/wire"
import { aborted, alreadyExists, KeyFailure, keyIsLocked } from "./KeyFailure.ts"
import { fitsInRecord, type LockRecord, type LockType } from "./LockRecord.ts"
import { type MvccKey, mvccKey } from "./MvccKey.ts"
import type { MvccTxn } from "./MvccTxn.ts"
import { checkAssertion, checkVersions, exclusiveLock } from "./prewrite.ts"
import type { TxnMemory } from "./TxnMemory.ts"

const { Op, PrewriteRequest_PessimisticAction: Action } = kvrpcpb

/**
 * The `txnSize` of flushed locks. The real size is not known yet, and the maximum keeps clients from resolving the
 * locks key by key.
 */
const unknownTxnSize = 2n ** 64n - 1n

/**
 * Flushes the mutations, and returns the lock errors for the reply. If there is an error, nothing is written, and the
 * client sends the whole request again.
 */
export const flush = (
  txn: MvccTxn,
  request: kvrpcpb.FlushRequest,
  memory: TxnMemory,
  { hasWideValues } = { hasWideValues: false }
): ReadonlyArray<kvrpcpb.KeyError> => {
  if (request.generation === 0) throw aborted("flush needs a generation above 0")
  const locked: Array<kvrpcpb.KeyError> = []
  let assertion: KeyFailure | undefined
  for (const mutation of request.mutations) {
    const key = mvccKey(mutation.key)
    try {
      flushKey(txn, request, key, mutation, memory, hasWideValues)
    } catch (failure) {
      if (!(failure instanceof KeyFailure)) throw failure
      if (failure.kind === "assertion") {
        // Report a failed assertion only at the end, because any other error says more about the cause.
        assertion ??= failure
        continue
      }
      if (failure.kind !== "locked" && failure.kind !== "conflict") throw failure
      if (txn.reader.outcome(key, txn.startTs).type === "committed") {
        // This is a duplicate of a request whose transaction has already committed.
        txn.writes.length = 0
        return []
      }
      if (failure.kind === "conflict") throw failure
      locked.push(failure.keyError)
    }
  }
  if (assertion !== undefined) throw assertion
  if (locked.length > 0) txn.writes.length = 0
  return locked
}

const flushKey = (
  txn: MvccTxn,
  request: kvrpcpb.FlushRequest,
  key: MvccKey,
  mutation: kvrpcpb.Mutation,
  memory: TxnMemory,
  hasWideValues: boolean
): void => {
  const { startTs } = txn
  const { generation, lockTtl: ttlMs, primaryKey: primary } = request
  const isInsert = mutation.op === Op.Insert
  const type = lockTypeOf(mutation.op)
  if (isInsert || type === undefined) memory.onRead(startTs)

  const existing = exclusiveLock(txn, key)
  if (existing !== undefined) {
    if (existing.startTs !== startTs) throw keyIsLocked(key, existing)
    if (existing.type === "pessimistic") throw aborted("a pipelined transaction cannot have pessimistic locks")
    if (existing.generation !== undefined) {
      if (existing.generation >= generation) return
      if (existing.type === "put" && (isInsert || type === undefined)) throw alreadyExists(key)
    }
  }
  const checked = { txn, request: { assertionLevel: request.assertionLevel, forUpdateTs: 0n, primaryLock: primary } }
  const newest = checkVersions(checked, key, mutation, Action.SKIP_PESSIMISTIC_CHECK)
  // Check the assertion only on the key's first flush. Later assertions refer to the transaction's own earlier changes.
  if (existing === undefined) {
    checkAssertion(checked, key, mutation, Action.SKIP_PESSIMISTIC_CHECK, newest, true)
  }
  if (type === undefined) return

  const isLong = type === "put" && !fitsInRecord(mutation.value, hasWideValues)
  if (isLong) txn.putValue(key, mutation.value)
  else if (existing !== undefined && hasLongValue(existing)) txn.deleteValue(key)
  txn.putLock(key, {
    type,
    primary,
    startTs,
    ttlMs: Math.max(ttlMs, existing?.ttlMs ?? 0),
    shortValue: type === "put" && !isLong ? mutation.value : undefined,
    forUpdateTs: 0n,
    txnSize: unknownTxnSize,
    minCommitTs: existing === undefined ? startTs + 1n : existing.minCommitTs,
    generation
  })
}

const hasLongValue = ({ shortValue, type }: LockRecord): boolean => type === "put" && shortValue === undefined

const lockTypeOf = (op: kvrpcpb.Op): Exclude<LockType, "pessimistic" | "lock"> | undefined => {
  if (op === Op.Put || op === Op.Insert) return "put"
  if (op === Op.Del) return "delete"
  if (op === Op.CheckNotExists) return undefined
  throw aborted(`flush does not support mutations of type ${op}`)
}

/**
 * Returns the value that the transaction has flushed for the key, which is empty for a deletion. Returns undefined if
 * it has flushed nothing.
 */
export const readFlushed = (txn: MvccTxn, key: MvccKey): Uint8Array | undefined => {
  const lock = txn.reader.lock(key)
  if (lock === undefined || lock.startTs !== txn.startTs) return undefined
  if (lock.type === "put") return txn.reader.valueOf(key, lock)
  return lock.type === "delete" ? new Uint8Array() : undefined
}
