/**
 * What writes of transactions mean for readers of the change feed. A write in the lock family can be a prewrite, one in the write
 * family the end of a transaction on a key. All other writes change no data that a transaction can read.
 *
 * Source: tikv `components/cdc/src/delegate.rs` (`decode_lock`, `decode_write`).
 */
import type { WriteCommand } from "@reefkv/core"
import type { ReadView } from "@reefkv/engine"
import { cdcpb, decodeMemcomparable, EMPTY, equalBytes, keyOfVersioned, startsWith, timestampOf } from "@reefkv/wire"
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
      /** The reader gets no prewrite of this transaction: there was none, it was before the scan, or the reader wants none. */
      readonly isWhole: boolean
      /** A long value, if the same log entry has stored it. That saves a read after a commit in one phase. */
      readonly value: Uint8Array | undefined
    }
  | { readonly type: "rollback"; readonly key: Uint8Array; readonly startTs: bigint }

/** What a reader of the feed wants. */
export interface RowForm {
  /** Only commits, each with its value. Otherwise also prewrites and rollbacks, and a long value is in the prewrite alone. */
  readonly commitsOnly: boolean
  readonly oldValues: boolean
}

type Put = Extract<WriteCommand, { type: "put" }>

/**
 * Adds the changes in the writes of one log entry to `changes`, which has those of earlier entries. `view` shows none of them yet.
 * With `commitsOnly`, no reader wants prewrites or rollbacks.
 */
export const addChanges = (
  changes: Array<Change>,
  view: ReadView,
  writes: ReadonlyArray<WriteCommand>,
  commitsOnly: boolean
): void => {
  const earlier = changes.length
  // A commit in one phase stores its long values first, and then its commit records in the same order.
  const values: Array<Put> = []
  let usedValues = 0
  for (const put of writes) {
    if (put.type !== "put") continue
    if (put.cf === "default") values.push(put)
    else if (put.cf === "lock") {
      const prewrite = commitsOnly ? undefined : prewriteIn(put.key, put.value)
      if (prewrite !== undefined) changes.push(prewrite)
    } else if (put.cf === "write") {
      const write = decodeWrite(put.value)
      const key = keyOfVersioned(put.key)
      if (write.type === "rollback" && !commitsOnly) changes.push({ type: "rollback", key, startTs: write.startTs })
      if (!isChange(write)) continue
      // A commit record that is written again, because another transaction was rolled back at its timestamp.
      if (write.hasOverlappedRollback && view.get("write", put.key) !== undefined) continue
      const isWhole = commitsOnly || !(isLocked(view, key, write) || hasPrewrite(changes, earlier, key, write))
      const value = isValueOf(values[usedValues], key, write) ? values[usedValues++]?.value : undefined
      changes.push({ type: "commit", key, write, commitTs: timestampOf(put.key), isWhole, value })
    }
  }
}

/** Undefined for a lock that will not change the key. */
export const prewriteIn = (key: Uint8Array, bytes: Uint8Array): Change | undefined => {
  const lock = locksIn(decodeStoredLock(bytes)).find(({ type }) => type === "put" || type === "delete")
  return lock === undefined ? undefined : { type: "prewrite", key, lock }
}

/** No stored key is a prefix of another one, so the prefix and the timestamp identify the value. */
const isValueOf = (put: Put | undefined, key: Uint8Array, { startTs }: WriteRecord): boolean =>
  put !== undefined && startsWith(put.key, key) && timestampOf(put.key) === startTs

/** False for a transaction that commits in one phase. */
const isLocked = (view: ReadView, key: Uint8Array, { startTs }: WriteRecord): boolean => {
  const bytes = view.get("lock", key)
  const lock = bytes === undefined ? undefined : decodeStoredLock(bytes)
  return lock !== undefined && lock.type !== "shared" && lock.type !== "pessimistic" && lock.startTs === startTs
}

/** Looks among the first `count` changes. */
const hasPrewrite = (changes: ReadonlyArray<Change>, count: number, key: Uint8Array, write: WriteRecord): boolean => {
  for (let i = 0; i < count; i++) {
    const change = changes[i] as Change
    if (change.type === "prewrite" && change.lock.startTs === write.startTs && equalBytes(change.key, key)) return true
  }
  return false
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
  const known = change.type === "commit" ? change.value : undefined
  const value =
    !isPut || (isInPrewrite && record.shortValue === undefined) ? EMPTY : (known ?? reader.valueOf(key, record))
  const previous = oldValues && !isInPrewrite ? reader.newestPut(key, timestampBefore(change)) : undefined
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

/** A read at this timestamp finds the old value. */
const timestampBefore = (change: Exclude<Change, { type: "rollback" }>): bigint =>
  change.type === "commit" ? change.commitTs - 1n : max(change.lock.startTs, change.lock.forUpdateTs)

const max = (a: bigint, b: bigint): bigint => (a > b ? a : b)
