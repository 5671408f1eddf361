/**
 * What writes of transactions mean for readers of the change feed. A write in the lock family can be a prewrite, one in the write
 * family the end of a transaction on a key. All other writes change no data that a transaction can read.
 *
 * Source: tikv `components/cdc/src/delegate.rs` (`decode_lock`, `decode_write`).
 */
import type { WriteCommand } from "@reefkv/core"
import type { ReadView } from "@reefkv/engine"
import { cdcpb, decodeMemcomparable, EMPTY, equalBytes, keyOfVersioned, timestampOf } from "@reefkv/wire"
import type { LockRecord } from "../mvcc/LockRecord.ts"
import type { MvccReader } from "../mvcc/MvccReader.ts"
import { decodeStoredLock, locksIn } from "../mvcc/SharedLocks.ts"
import { decodeWrite, isChange, type WriteRecord } from "../mvcc/WriteRecord.ts"

const { Event_LogType: LogType, Event_Row: Row, Event_Row_OpType: OpType } = cdcpb

/** A change of one key, in stored form. */
export type Change =
  | { readonly type: "prewrite"; readonly key: Uint8Array; readonly lock: LockRecord }
  | {
      readonly type: "commit"
      readonly key: Uint8Array
      readonly write: WriteRecord
      readonly commitTs: bigint
      /** The reader gets no prewrite of this transaction, because there was none or because it was before the scan. */
      readonly isWhole: boolean
    }
  | { readonly type: "rollback"; readonly key: Uint8Array; readonly startTs: bigint }

/** What a reader of the feed wants. */
export interface RowForm {
  /** Only commits, each with its value. Otherwise also prewrites and rollbacks, and a long value is in the prewrite alone. */
  readonly commitsOnly: boolean
  readonly oldValues: boolean
}

/**
 * The changes in the writes of one log entry. `view` does not show these writes yet. `earlier` are the changes of entries that it
 * does not show either.
 */
export const changesIn = (
  view: ReadView,
  writes: ReadonlyArray<WriteCommand>,
  earlier: ReadonlyArray<Change>
): Array<Change> => {
  const changes: Array<Change> = []
  for (const write of writes) {
    if (write.type !== "put" || (write.cf !== "lock" && write.cf !== "write")) continue
    const change =
      write.cf === "lock" ? prewriteIn(write.key, write.value) : endIn(view, write.key, write.value, earlier)
    if (change !== undefined) changes.push(change)
  }
  return changes
}

/** Undefined for a lock that will not change the key. */
export const prewriteIn = (key: Uint8Array, bytes: Uint8Array): Change | undefined => {
  const lock = locksIn(decodeStoredLock(bytes)).find(({ type }) => type === "put" || type === "delete")
  return lock === undefined ? undefined : { type: "prewrite", key, lock }
}

const endIn = (
  view: ReadView,
  versioned: Uint8Array,
  bytes: Uint8Array,
  earlier: ReadonlyArray<Change>
): Change | undefined => {
  const write = decodeWrite(bytes)
  const key = keyOfVersioned(versioned)
  if (write.type === "rollback") return { type: "rollback", key, startTs: write.startTs }
  if (!isChange(write)) return undefined
  // A commit record that is written again, because another transaction was rolled back at its timestamp.
  if (write.hasOverlappedRollback && view.get("write", versioned) !== undefined) return undefined
  const isWhole = !isPrewritten(view, key, write.startTs, earlier)
  return { type: "commit", key, write, commitTs: timestampOf(versioned), isWhole }
}

/** False for a transaction that commits in one phase. */
const isPrewritten = (view: ReadView, key: Uint8Array, startTs: bigint, earlier: ReadonlyArray<Change>): boolean => {
  const bytes = view.get("lock", key)
  const lock = bytes === undefined ? undefined : decodeStoredLock(bytes)
  if (lock !== undefined && lock.type !== "shared" && lock.type !== "pessimistic" && lock.startTs === startTs)
    return true
  return earlier.some(
    (change) => change.type === "prewrite" && change.lock.startTs === startTs && equalBytes(change.key, key)
  )
}

/** Undefined if the reader does not want such rows. `reader` must show the change. */
export const rowOf = (
  reader: MvccReader,
  change: Change,
  { commitsOnly, oldValues }: RowForm
): cdcpb.Event_Row | undefined => {
  if (commitsOnly && change.type !== "commit") return undefined
  const key = { user: decodeMemcomparable(change.key), stored: change.key }
  if (change.type === "rollback") {
    return Row.create({ type: LogType.ROLLBACK, startTs: change.startTs, key: key.user })
  }
  const record = change.type === "prewrite" ? change.lock : change.write
  const isPut = record.type === "put"
  const isInPrewrite = change.type === "commit" && !change.isWhole && !commitsOnly
  const value = !isPut || (isInPrewrite && record.shortValue === undefined) ? EMPTY : reader.valueOf(key, record)
  const before = change.type === "commit" ? change.commitTs - 1n : max(record.startTs, change.lock.forUpdateTs)
  const previous = oldValues && !isInPrewrite ? reader.newestPut(key, before) : undefined
  // COMMITTED: a commit with its value, whose prewrite the reader does not know.
  const isWhole = commitsOnly || (change.type === "commit" && change.isWhole)
  return Row.create({
    type: change.type === "prewrite" ? LogType.PREWRITE : isWhole ? LogType.COMMITTED : LogType.COMMIT,
    opType: isPut ? OpType.PUT : OpType.DELETE,
    startTs: record.startTs,
    commitTs: change.type === "commit" ? change.commitTs : 0n,
    key: key.user,
    value,
    oldValue: previous === undefined ? EMPTY : reader.valueOf(key, previous.write)
  })
}

/** About how much memory and bandwidth a row takes. */
export const bytesOf = ({ key, oldValue, value }: cdcpb.Event_Row): number =>
  key.length + value.length + oldValue.length + rowBytes
const rowBytes = 128

const max = (a: bigint, b: bigint): bigint => (a > b ? a : b)
