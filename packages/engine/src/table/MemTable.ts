/**
 * Holds in memory the writes that are not in the engine's files yet. For each column family it has the new values and
 * deletions in key order, and the deleted ranges. Everything else is read from older memtables and from the files.
 *
 * A memtable receives writes until it is full. It is then frozen, flushed to the files, and dropped.
 *
 * Nearly every lock is deleted soon after it is written. If the lock is known to be absent from older data
 * (`FamilyTable.olderKeys`), its deletion leaves no tombstone, so nothing of it reaches the files. Locks are kept in
 * separate memory, which is compacted while the memtable fills.
 */
import { type ColumnFamily, perFamily } from "../ColumnFamily.ts"
import { owned } from "../cache/latin1Key.ts"
import { compareBytes } from "../tree/node.ts"
import type { WriteOp } from "../WriteBatch.ts"
import { FamilyTable } from "./FamilyTable.ts"
import { SortedWrites } from "./SortedWrites.ts"
import { deleted, Writes, writeBytes } from "./Writes.ts"

/**
 * The size that a deleted range counts as. Every write and read checks all deleted ranges, so a memtable must not have
 * many.
 */
const rangeBytes = 128 * 1024
/** The extra size that a deleted key counts as, beyond its memory, because scans have to skip these keys. */
const deletionBytes = 512
/**
 * The memory of the locks is compacted, by copying the live locks, once the deleted locks reach both this number and
 * this fraction of all locks.
 */
const endedLocksMin = 1_024
const endedShareMin = 3 / 4
/**
 * The fraction of the freed lock memory that still counts towards the memtable's size. The journal keeps all writes,
 * and replaying it needs their memory again.
 */
const freedShare = 1 / 4

const everything = { start: new Uint8Array(0), end: undefined, reverse: false }

export type TableState = Record<ColumnFamily, FamilyTable>

export class MemTable {
  /** The memory of all families but the locks. */
  readonly writes: Writes
  readonly families: TableState
  batches = 0
  operations = 0
  /**
   * The memory of all written operations, including operations that were overwritten later. This number decides when
   * the memtable is full.
   */
  bytes = 0
  /** The number of open snapshots. While it is above 0, this memtable's memory must not be reused. */
  openSnapshots = 0
  /** The memory used by locks and the number of deleted locks, both since the last `freeLocks`. */
  private lockBytes = 0
  private endedLocks = 0
  private freedKeys = 0

  /** `writes` can be the cleared memory of an earlier memtable, for reuse. */
  constructor(writes = new Writes()) {
    this.writes = writes
    this.families = perFamily((cf) => new FamilyTable(new SortedWrites(cf === "lock" ? new Writes() : writes)))
  }

  /** The number of distinct keys that were written. A lock counts again if its key was freed in between. */
  get keys(): number {
    return Object.values(this.families).reduce((sum, { sorted }) => sum + sorted.count, this.freedKeys)
  }
  get isEmpty(): boolean {
    return this.batches === 0
  }

  write(batch: ReadonlyArray<WriteOp>): void {
    for (let i = 0; i < batch.length; i++) this.apply(batch[i]!)
    this.batches++
    this.operations += batch.length
    if (this.endedLocks >= Math.max(endedLocksMin, endedShareMin * this.families.lock.sorted.count)) this.freeLocks()
  }

  /** Returns a snapshot of the current state, which later writes do not change. */
  state(): TableState {
    return perFamily((cf) => this.families[cf].state())
  }

  private apply(op: WriteOp): void {
    const family = this.families[op.cf]
    switch (op.type) {
      case "put":
        this.put(family, op.key, op.value)
        return
      case "delete":
        if (family.isNew(op.key)) {
          this.put(family, op.key, undefined)
          this.endedLocks++
          return
        }
        this.put(family, op.key, deleted)
        this.bytes += deletionBytes
        return
      case "deleteRange":
        if (compareBytes(op.start, op.end) < 0) this.deleteRange(family, owned(op.start), owned(op.end))
        else this.bytes += writeBytes
        return
      case "deleteFrom":
        this.deleteRange(family, owned(op.start), undefined)
        return
    }
  }

  private put(family: FamilyTable, key: Uint8Array, value: Uint8Array | undefined): void {
    family.sorted.put(key, value)
    const bytes = writeBytes + key.length + (value?.length ?? 0)
    this.bytes += bytes
    if (family === this.families.lock) this.lockBytes += bytes
  }

  private deleteRange(family: FamilyTable, start: Uint8Array, end: Uint8Array | undefined): void {
    for (const cursor = family.cursor({ start, end, reverse: false }); cursor.key !== undefined; cursor.next()) {
      this.put(family, cursor.key, undefined)
    }
    family.ranges = family.ranges.with(start, end)
    this.bytes += rangeBytes
  }

  /**
   * Copies the live locks to new memory, which frees the memory of deleted locks. Open snapshots keep the old memory
   * for as long as they need it.
   */
  private freeLocks(): void {
    const { bytes, lockBytes } = this
    const old = this.families.lock
    const kept = new FamilyTable(new SortedWrites(new Writes()), old.ranges, undefined, old.olderKeys)
    this.families.lock = kept
    this.lockBytes = 0
    for (const cursor = old.cursor(everything); cursor.key !== undefined; cursor.next()) {
      this.put(kept, cursor.key, cursor.valueView())
    }
    this.bytes = bytes - Math.floor((1 - freedShare) * (lockBytes - this.lockBytes))
    this.freedKeys += old.sorted.count - kept.sorted.count
    this.endedLocks = 0
  }
}
