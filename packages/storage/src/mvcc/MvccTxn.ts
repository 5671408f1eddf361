/** The context of one request for one transaction. It reads the region, and collects the writes for one proposal. */
import type { WriteCommand } from "@reefkv/core"
import { equalBytes, slabVersioned } from "@reefkv/wire"
import { encodeLock, type LockRecord } from "./LockRecord.ts"
import type { MvccKey } from "./MvccKey.ts"
import type { MvccReader } from "./MvccReader.ts"
import {
  decodeStoredLock,
  encodeSharedLocks,
  noSharedLocks,
  type SharedLocks,
  type StoredLock,
  withLock,
  withoutLock
} from "./SharedLocks.ts"
import type { RegionBounds } from "./VersionBounds.ts"
import { encodeWrite, type WriteRecord } from "./WriteRecord.ts"

export class MvccTxn {
  /** A reader that sees the region as it was before this request. */
  readonly reader: MvccReader
  readonly startTs: bigint
  readonly writes: Array<WriteCommand>
  readonly bounds: RegionBounds | undefined
  /** The shared locks of each key that this transaction has looked at. */
  private shared: Map<MvccKey, SharedLocks> | undefined
  /** True if the writes contain a commit timestamp that this store calculated, instead of one from the scheduler. */
  isCommitTsCalculated = false
  /**
   * A timestamp on which the calculated commit timestamp is based, and which may be in the future. See
   * `Outcome.unconfirmed`.
   */
  unconfirmedTs: bigint | undefined
  /** True if the writes remove a lock of this transaction. */
  hasUnlocked = false
  /** See `Outcome.isPartial`. */
  isPartial = false

  /** `writes` can be shared by the transactions of one request. */
  constructor(reader: MvccReader, startTs: bigint, writes: Array<WriteCommand> = [], bounds?: RegionBounds) {
    this.reader = reader
    this.startTs = startTs
    this.writes = writes
    this.bounds = bounds
  }

  /**
   * Returns the key's exclusive lock, whichever transaction holds it. If the key has shared locks, it returns this
   * transaction's share. Returns undefined if the key is unlocked, or is shared only by other transactions.
   */
  lock(key: MvccKey): LockRecord | undefined {
    const stored = this.storedLock(key)
    return stored?.type === "shared" ? stored.locks.find(({ startTs }) => startTs === this.startTs) : stored
  }

  storedLock(key: MvccKey): StoredLock | undefined {
    const stored = this.reader.storedLock(key)
    if (stored?.type !== "shared") return stored
    // Take this request's earlier writes into account, because one request can end several of the transactions that
    // share the key.
    const change = this.writes.findLast(
      (write) => "key" in write && write.cf === "lock" && equalBytes(write.key, key.stored)
    )
    const latest = change === undefined ? stored : change.type === "put" ? decodeStoredLock(change.value) : undefined
    if (latest?.type !== "shared") return latest
    this.shared ??= new Map()
    this.shared.set(key, latest)
    return latest
  }

  /**
   * Writes the transaction's lock. If `lock` has found the key to be shared, only this transaction's share is changed.
   */
  putLock(key: MvccKey, lock: LockRecord): void {
    const shared = this.shared?.get(key)
    if (shared === undefined) this.writes.push({ type: "put", cf: "lock", key: key.stored, value: encodeLock(lock) })
    else this.putShared(key, withLock(shared, lock))
  }
  /** Adds a shared lock to a key that is unlocked or already shared. */
  share(key: MvccKey, lock: LockRecord): void {
    this.putShared(key, withLock(this.shared?.get(key) ?? noSharedLocks, lock))
  }
  private putShared(key: MvccKey, shared: SharedLocks): void {
    this.writes.push({ type: "put", cf: "lock", key: key.stored, value: encodeSharedLocks(shared) })
  }
  /** Prevents further transactions from sharing the key. */
  closeShared(key: MvccKey, shared: SharedLocks): void {
    this.putShared(key, { ...shared, isClosed: true })
  }
  /**
   * Removes the transaction's lock, or only its share if the key is shared. Requests that wait for the key continue
   * once its last lock is removed.
   */
  unlock(key: MvccKey): void {
    this.hasUnlocked = true
    const shared = this.shared?.get(key)
    const others = shared === undefined ? undefined : withoutLock(shared, this.startTs)
    if (others === undefined || others.locks.length === 0) {
      this.writes.push({ type: "delete", cf: "lock", key: key.stored })
    } else this.putShared(key, others)
  }
  putWrite(key: MvccKey, commitTs: bigint, write: WriteRecord): void {
    this.writes.push({
      type: "put",
      cf: "write",
      key: slabVersioned(key.stored, commitTs),
      value: encodeWrite(write)
    })
  }
  deleteWrite(key: MvccKey, commitTs: bigint): void {
    this.writes.push({ type: "delete", cf: "write", key: slabVersioned(key.stored, commitTs) })
  }
  putValue(key: MvccKey, value: Uint8Array): void {
    this.writes.push({ type: "put", cf: "default", key: slabVersioned(key.stored, this.startTs), value })
  }
  deleteValue(key: MvccKey): void {
    this.writes.push({ type: "delete", cf: "default", key: slabVersioned(key.stored, this.startTs) })
  }
}
