/**
 * Translates applied writes into the rows of the change feed. A put in the `lock` column family can be a prewrite. A
 * put in the `write` column family is the commit or rollback of a key. No other write changes data that a transaction
 * can read.
 *
 * Source: tikv `components/cdc/src/delegate.rs` (`decode_lock`, `decode_write`).
 */
import type { WriteCommand } from "@reefkv/core"
import type { ReadView } from "@reefkv/engine"
import { cdcpb, decodeMemcomparable, EMPTY, equalBytes, keyOfVersioned, startsWith, timestampOf } from "@reefkv/wire"
import { type LockRecord, tikvShortValue } from "../mvcc/LockRecord.ts"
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
      /**
       * True if the row must be complete in itself, because the client gets no prewrite for it: there was none, it came
       * before the scan, or the client wants none.
       */
      readonly isWhole: boolean
      /** The long value, if the same log entry stored it. This saves a read after a one-phase commit. */
      readonly value: Uint8Array | undefined
    }
  | { readonly type: "rollback"; readonly key: Uint8Array; readonly startTs: bigint }

/** What a reader of the feed wants. */
export interface RowForm {
  /**
   * If true, the client gets only commits, each with its value. Otherwise it also gets prewrites and rollbacks, and a
   * wide or long value is sent only with the prewrite.
   */
  readonly commitsOnly: boolean
  readonly oldValues: boolean
}

type Put = Extract<WriteCommand, { type: "put" }>

/**
 * Appends the changes of one log entry to `changes`, which holds the changes of earlier entries. `view` must not show
 * any of these entries yet. If `commitsOnly` is true, prewrites and rollbacks are left out.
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
      // Skip a commit record that is only being rewritten because another transaction was rolled back at its timestamp.
      if (write.hasOverlappedRollback && view.get("write", put.key) !== undefined) continue
      const isWhole = commitsOnly || !(isLocked(view, key, write) || hasPrewrite(changes, earlier, key, write))
      const value = isValueOf(values[usedValues], key, write) ? values[usedValues++]?.value : undefined
      changes.push({ type: "commit", key, write, commitTs: timestampOf(put.key), isWhole, value })
    }
  }
}

/** Decodes a lock as a prewrite. Returns undefined if the lock will not change the key. */
export const prewriteIn = (key: Uint8Array, bytes: Uint8Array): Change | undefined => {
  const lock = locksIn(decodeStoredLock(bytes)).find(({ type }) => type === "put" || type === "delete")
  return lock === undefined ? undefined : { type: "prewrite", key, lock }
}

/**
 * Returns true if `put` stores the long value of this commit record. No stored key is a prefix of another, so comparing
 * the prefix and the timestamp is enough.
 */
const isValueOf = (put: Put | undefined, key: Uint8Array, { startTs }: WriteRecord): boolean =>
  put !== undefined && startsWith(put.key, key) && timestampOf(put.key) === startTs

/** Returns true if the key has a prewrite lock of the record's transaction. A one-phase commit has none. */
const isLocked = (view: ReadView, key: Uint8Array, { startTs }: WriteRecord): boolean => {
  const bytes = view.get("lock", key)
  const lock = bytes === undefined ? undefined : decodeStoredLock(bytes)
  return lock !== undefined && lock.type !== "shared" && lock.type !== "pessimistic" && lock.startTs === startTs
}

/** Returns true if the first `count` changes include the prewrite of this commit record. */
const hasPrewrite = (changes: ReadonlyArray<Change>, count: number, key: Uint8Array, write: WriteRecord): boolean => {
  for (let i = 0; i < count; i++) {
    const change = changes[i] as Change
    if (change.type === "prewrite" && change.lock.startTs === write.startTs && equalBytes(change.key, key)) return true
  }
  return false
}

/**
 * Builds the row for a change, or returns undefined if the client does not want that kind of row. The change must be
 * visible in `reader`.
 */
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
    !isPut || (isInPrewrite && tikvShortValue(record) === undefined) ? EMPTY : (known ?? reader.valueOf(key, record))
  const previous = oldValues && !isInPrewrite ? reader.newestPut(key, timestampBefore(change)) : undefined
  // The row type COMMITTED is a commit that includes its value, for a client that has not seen the prewrite.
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

/** Estimates the bytes of memory and bandwidth that a row takes. */
export const bytesOf = ({ key, oldValue, value }: cdcpb.Event_Row): number =>
  key.length + value.length + oldValue.length + rowBytes
const rowBytes = 128

/** Returns the timestamp at which a read finds the value from before the change. */
const timestampBefore = (change: Exclude<Change, { type: "rollback" }>): bigint =>
  change.type === "commit" ? change.commitTs - 1n : max(change.lock.startTs, change.lock.forUpdateTs)

const max = (a: bigint, b: bigint): bigint => (a > b ? a : b)
