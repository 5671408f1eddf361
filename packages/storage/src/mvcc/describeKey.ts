/**
 * Lists everything that a store holds for a key, for debugging: its lock, its write records and its values. A wide value is
 * listed among the long values, where TiKV has it.
 */
import { appendTimestamp, EMPTY, kvrpcpb, nextKey, TIMESTAMP_MAX, timestampOf } from "@reefkv/wire"
import type { ReplyBudget } from "../region/ReplyBudget.ts"
import { opOf, tikvShortValue } from "./LockRecord.ts"
import type { MvccKey } from "./MvccKey.ts"
import type { MvccReader } from "./MvccReader.ts"
import type { StoredLock } from "./SharedLocks.ts"
import type { WriteRecord, WriteType } from "./WriteRecord.ts"

const { MvccInfo, MvccLock, MvccValue, MvccWrite, Op } = kvrpcpb

const ops: Readonly<Record<WriteType, kvrpcpb.Op>> = {
  put: Op.Put,
  delete: Op.Del,
  lock: Op.Lock,
  rollback: Op.Rollback
}

/** Describes a key, with its newest records first. Returns undefined if they do not fit in the reply. */
export const describeKey = (reader: MvccReader, key: MvccKey, budget: ReplyBudget): kvrpcpb.MvccInfo | undefined => {
  const writes: Array<kvrpcpb.MvccWrite> = []
  const values = new Map<bigint, Uint8Array>()
  const addWide = (record: Pick<WriteRecord, "startTs" | "shortValue">): void => {
    if (record.shortValue !== tikvShortValue(record)) values.set(record.startTs, record.shortValue ?? EMPTY)
  }
  let fits = true
  reader.everyVersion(key, ({ commitTs, write }) => {
    const { hasOverlappedRollback = false, startTs, type } = write
    const shortValue = tikvShortValue(write) ?? EMPTY
    addWide(write)
    writes.push(MvccWrite.create({ type: ops[type], startTs, commitTs, shortValue, hasOverlappedRollback }))
    fits = budget.take(EMPTY, write.shortValue ?? EMPTY)
    return fits
  })
  const range = {
    start: appendTimestamp(key.stored, TIMESTAMP_MAX),
    end: nextKey(appendTimestamp(key.stored, 0n)),
    limit: Number.MAX_SAFE_INTEGER
  }
  if (fits) {
    reader.view.scan("default", range, (versioned, value) => {
      values.set(timestampOf(versioned), value)
      fits = budget.take(EMPTY, value)
      return fits
    })
  }
  if (!fits) return undefined
  const lock = reader.storedLock(key)
  if (lock !== undefined && lock.type !== "shared") addWide(lock)
  const newestFirst = [...values]
    .sort(([a], [b]) => Number(b - a))
    .map(([startTs, value]) => MvccValue.create({ startTs, value }))
  return MvccInfo.create({ writes, values: newestFirst, lock: lock === undefined ? undefined : describeLock(lock) })
}

const describeLock = (lock: StoredLock): kvrpcpb.MvccLock =>
  // MvccLock has no field for the transactions that share a key, so only the lock type is reported.
  lock.type === "shared"
    ? MvccLock.create({ type: Op.SharedLock })
    : MvccLock.create({
        type: opOf(lock),
        startTs: lock.startTs,
        primary: lock.primary,
        shortValue: tikvShortValue(lock) ?? EMPTY,
        ttl: lock.ttlMs,
        forUpdateTs: lock.forUpdateTs,
        txnSize: lock.txnSize,
        useAsyncCommit: lock.secondaries !== undefined,
        secondaries: [...(lock.secondaries ?? [])],
        rollbackTs: [...(lock.rollbacks ?? [])]
      })
