/**
 * Reads the state of a range at a timestamp into a block of a backup. It first reads the locks of the range:
 *
 * - If a lock's transaction may commit before the timestamp, the walk stops. The client resolves the lock and asks
 *   again.
 * - If the client knows that a lock's transaction has committed, but may not remove the lock, the block gets the lock's
 *   value.
 *
 * It then reads versions until the block is full. With `sinceTs`, the block contains only the keys whose newest version
 * is later than `sinceTs`, and only their values are read.
 */
import type { ReadView } from "@reefkv/engine"
import {
  appendTimestamp,
  compareBytes,
  decodeMemcomparable,
  EMPTY,
  equalBytes,
  ItemsWriter,
  type KeyRange,
  keyOfVersioned,
  kvrpcpb,
  nextKey,
  timestampOf
} from "@reefkv/wire"
import { type LockRecord, lockInfoOf } from "../mvcc/LockRecord.ts"
import { blocksRead, type MvccRead } from "../mvcc/read.ts"
import { decodeStoredLock } from "../mvcc/SharedLocks.ts"
import { decodeWrite, isChange, type WriteRecord } from "../mvcc/WriteRecord.ts"
import type { RowsRead } from "../region/RowChecks.ts"
import type { Walk } from "../region/Walk.ts"
import { LongValues } from "./LongValues.ts"

/** The maximum number of locks in one reply. */
const locksMax = 256
/** After skipping this many irrelevant versions of one key, the scan seeks past them. */
const skippedMax = 16
/**
 * A block ends after this many versions even if it is not full, so that verifying the digests of its range stays fast.
 */
const versionsMax = 131_072

export interface BlockOptions {
  readonly bytes: number
  /** Bytes at the start of each key that are left out. */
  readonly keyFrom: number
}

export class VersionsWalk implements Walk {
  over = false
  readonly refusal = undefined
  readonly items: ItemsWriter
  readonly locked: Array<kvrpcpb.KeyError> = []
  /** The key at which the next block starts. It is empty if this block contains the rest of the range. */
  next: Uint8Array = EMPTY
  /** True if a version newer than the read timestamp was found. */
  hasNewer = false
  private readonly read: MvccRead
  private readonly sinceTs: bigint | undefined
  private readonly options: BlockOptions
  private readonly values: LongValues
  private readonly first: Uint8Array
  private start: Uint8Array
  /** `next` in stored form. */
  private cut: Uint8Array | undefined
  private versions = 0
  private hasLongValues = false
  private readonly end: Uint8Array
  /** The key at which the scan of locks continues, or undefined once all locks are read. */
  private locksFrom: Uint8Array | undefined
  /**
   * The locks of transactions that the client knows to be committed, in key order. Such a lock takes precedence over
   * the key's versions.
   */
  private readonly committed: Array<{ readonly stored: Uint8Array; readonly lock: LockRecord }> = []
  private committedAt = 0
  /** The key whose versions are being read, in stored form. */
  private key: Uint8Array | undefined
  /** True once the block's content for `key` is determined, so that its older versions can be skipped. */
  private isDecided = false
  private skipped = 0
  private isLate = false

  constructor(read: MvccRead, sinceTs: bigint | undefined, { end, start }: KeyRange, options: BlockOptions) {
    this.read = read
    this.sinceTs = sinceTs
    this.options = options
    this.items = new ItemsWriter(options.bytes)
    this.values = new LongValues(end)
    this.first = start
    this.start = start
    this.end = end
    this.locksFrom = start
  }

  step(view: ReadView, entries: number): number {
    return this.locksFrom === undefined
      ? this.readVersions(view, entries)
      : this.readLocks(view, this.locksFrom, entries)
  }

  endSoon(): void {
    this.isLate = true
  }

  /**
   * Returns the ranges whose digests must be verified. An incremental block that read no long value does not depend on
   * the `default` column family, which is then left out.
   */
  rowsRead(): ReadonlyArray<RowsRead> {
    if (this.locked.length > 0) return []
    const range = { start: this.first, end: this.cut ?? this.end }
    const families = this.sinceTs === undefined || this.hasLongValues ? (["default"] as const) : []
    return (["lock", "write", ...families] as const).map((cf) => ({ cf, range }))
  }

  private readLocks(view: ReadView, start: Uint8Array, entries: number): number {
    let seen = 0
    let last = start
    view.scan("lock", { start, end: this.end, limit: entries }, (stored, bytes) => {
      seen++
      last = stored
      const lock = decodeStoredLock(bytes)
      if (lock.type === "shared") return true
      const key = { user: decodeMemcomparable(stored), stored }
      if (!blocksRead(this.read, key, lock)) return true
      if (this.read.committed.includes(lock.startTs)) this.committed.push({ stored, lock })
      else this.locked.push(kvrpcpb.KeyError.create({ locked: lockInfoOf(key, lock) }))
      return this.locked.length < locksMax
    })
    const isFull = this.locked.length === locksMax
    this.locksFrom = seen === entries && !isFull ? nextKey(last) : undefined
    this.over = this.locksFrom === undefined && this.locked.length > 0
    return seen
  }

  private readVersions(view: ReadView, entries: number): number {
    let seen = 0
    let next: Uint8Array | undefined
    const keyOnly = this.sinceTs !== undefined
    view.scan("write", { start: this.start, end: this.end, limit: entries, keyOnly }, (versioned, bytes) => {
      seen++
      const stored = keyOfVersioned(versioned)
      if (this.key === undefined || !equalBytes(stored, this.key)) {
        if (this.items.bytes >= this.options.bytes || (this.isLate && this.key !== undefined)) {
          this.cut = stored
          this.next = decodeMemcomparable(stored)
          return false
        }
        this.key = stored
        this.isDecided = this.addCommitted(view, stored)
        this.skipped = 0
      }
      const commitTs = timestampOf(versioned)
      const isNewer = commitTs > this.read.ts
      if (isNewer) this.hasNewer = true
      if (isNewer || this.isDecided) {
        if (++this.skipped > skippedMax) {
          this.skipped = 0
          next = isNewer ? appendTimestamp(stored, this.read.ts) : nextKey(appendTimestamp(stored, 0n))
          return false
        }
      } else this.isDecided = this.decide(view, stored, versioned, commitTs, bytes)
      if (seen === entries) next = nextKey(versioned)
      return true
    })
    this.versions += seen
    if (this.versions >= versionsMax) this.endSoon()
    if (next === undefined) {
      this.over = true
      if (this.next.length === 0) this.addCommitted(view, undefined)
    } else this.start = next
    return seen
  }

  /**
   * Adds the keys with committed locks up to and including `until`, or all remaining ones if it is undefined. Returns
   * true if `until` itself has such a lock.
   */
  private addCommitted(view: ReadView, until: Uint8Array | undefined): boolean {
    for (; this.committedAt < this.committed.length; this.committedAt++) {
      const { lock, stored } = this.committed[this.committedAt] as (typeof this.committed)[number]
      const order = until === undefined ? -1 : compareBytes(stored, until)
      if (order > 0) return false
      if (lock.type === "put") this.add(stored, this.valueOf(view, stored, lock))
      else if (this.sinceTs !== undefined) this.add(stored, undefined)
      if (order < 0) continue
      this.committedAt++
      return true
    }
    return false
  }

  /**
   * Processes the next version of the current key. Returns false if that version does not change the value, so that an
   * older version decides.
   */
  private decide(
    view: ReadView,
    stored: Uint8Array,
    versioned: Uint8Array,
    commitTs: bigint,
    bytes: Uint8Array
  ): boolean {
    const { sinceTs } = this
    if (sinceTs !== undefined && commitTs <= sinceTs) return true
    const write = decodeWrite(sinceTs === undefined ? bytes : (view.get("write", versioned) ?? EMPTY))
    if (!isChange(write)) return false
    if (write.type === "put") this.add(stored, this.valueOf(view, stored, write))
    else if (sinceTs !== undefined) this.add(stored, undefined)
    return true
  }

  private valueOf(view: ReadView, stored: Uint8Array, { shortValue, startTs }: WriteRecord | LockRecord): Uint8Array {
    this.hasLongValues ||= shortValue === undefined
    return shortValue ?? this.values.get(view, appendTimestamp(stored, startTs))
  }

  private add(stored: Uint8Array, value: Uint8Array | undefined): void {
    this.items.add(decodeMemcomparable(stored), value, 0, this.options.keyFrom)
  }
}
