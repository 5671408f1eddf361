/**
 * Writes that are not in the files of an engine yet, in memory: per column family the new values and deletions, in key order, and
 * the deleted ranges. Everything else is read from older memtables and from the files.
 *
 * A memtable is written to until it is full. Then it is frozen, written to the files, and dropped.
 *
 * Nearly every lock is deleted soon after its write. If the older locks are known (`FamilyTable.olderKeys`), such a lock leaves
 * no deletion behind, so it never reaches the files. Locks have memory of their own, which is freed while the memtable fills.
 */
import { type ColumnFamily, perFamily } from "../ColumnFamily.ts"
import { owned } from "../cache/index.ts"
import { compareBytes } from "../tree/index.ts"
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
 * The remaining locks are copied to new memory once the ended locks reach both this number and this share of all locks.
 */
const endedLocksMin = 1_024
const endedShareMin = 3 / 4
/** This share of freed memory still counts. The journal keeps all writes, and its replay needs their memory again. */
const freedShare = 1 / 4

const everything = { start: new Uint8Array(0), end: undefined, reverse: false }

export type TableState = Record<ColumnFamily, FamilyTable>

export class MemTable {
  /** The memory of all families but the locks. */
  readonly writes: Writes
  readonly families: TableState
  batches = 0
  operations = 0
  /** Memory of all written operations, also of those that others have replaced. A memtable is full by this measure. */
  bytes = 0
  /** While a snapshot is open, no other memtable may use the memory of this one. */
  openSnapshots = 0
  /** The memory of the locks, and the number of ended locks, since the locks were last copied. */
  private lockBytes = 0
  private endedLocks = 0
  private freedKeys = 0

  /** `writes`: the cleared memory of an earlier memtable. */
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

  /** The current state, which later writes do not change. */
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

  /** Snapshots keep the old memory for as long as they need it. */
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
