/** What one request does for one transaction: what it reads, and the writes that it collects for one proposal. */
import type { WriteCommand } from "@reefkv/core"
import { equalBytes } from "@reefkv/wire"
import { slabVersioned } from "@reefkv/wire/internal"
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
  /** Sees the region as it was before this request. */
  readonly reader: MvccReader
  readonly startTs: bigint
  readonly writes: Array<WriteCommand>
  readonly bounds: RegionBounds | undefined
  /** The shared keys that this transaction has looked at. */
  private shared: Map<MvccKey, SharedLocks> | undefined
  /** The writes hold a commit timestamp that was calculated here, and not taken from the scheduler. */
  isCommitTsCalculated = false
  /** The calculated timestamp follows this one, which may be in the future. See `Outcome.unconfirmed`. */
  unconfirmedTs: bigint | undefined
  /** The writes remove a lock of this transaction. */
  hasUnlocked = false

  /** `writes` can be shared by the transactions of one request. */
  constructor(reader: MvccReader, startTs: bigint, writes: Array<WriteCommand> = [], bounds?: RegionBounds) {
    this.reader = reader
    this.startTs = startTs
    this.writes = writes
    this.bounds = bounds
  }

  /**
   * The lock on the key: this transaction's own, also if it shares the key, or else that of another transaction. Undefined if
   * the key is free, and if only others share it.
   */
  lock(key: MvccKey): LockRecord | undefined {
    const stored = this.storedLock(key)
    return stored?.type === "shared" ? stored.locks.find(({ startTs }) => startTs === this.startTs) : stored
  }

  storedLock(key: MvccKey): StoredLock | undefined {
    const stored = this.reader.storedLock(key)
    if (stored?.type !== "shared") return stored
    // One request can end several of the transactions.
    const change = this.writes.findLast(
      (write) => "key" in write && write.cf === "lock" && equalBytes(write.key, key.stored)
    )
    const latest = change === undefined ? stored : change.type === "put" ? decodeStoredLock(change.value) : undefined
    if (latest?.type !== "shared") return latest
    this.shared ??= new Map()
    this.shared.set(key, latest)
    return latest
  }

  /** On a key that `lock` has found shared, this changes only the transaction's own lock. */
  putLock(key: MvccKey, lock: LockRecord): void {
    const shared = this.shared?.get(key)
    if (shared === undefined) this.writes.push({ type: "put", cf: "lock", key: key.stored, value: encodeLock(lock) })
    else this.putShared(key, withLock(shared, lock))
  }
  /** Adds a lock to those on a key that is free or shared. */
  share(key: MvccKey, lock: LockRecord): void {
    this.putShared(key, withLock(this.shared?.get(key) ?? noSharedLocks, lock))
  }
  private putShared(key: MvccKey, shared: SharedLocks): void {
    this.writes.push({ type: "put", cf: "lock", key: key.stored, value: encodeSharedLocks(shared) })
  }
  /** Lets no further transactions share the key. */
  closeShared(key: MvccKey, shared: SharedLocks): void {
    this.putShared(key, { ...shared, isClosed: true })
  }
  /** As `putLock`. Requests that wait for the key continue when its last lock is removed. */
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
