/**
 * A simulated disk for one store, shared by its memory Engine and RaftLog. Without a disk, all data is lost on close.
 *
 * The disk holds the state of the last sync and the batches written since. A `crash` keeps only a prefix of these
 * batches. Engines that were opened before the crash then fail with reason "closed", because a killed process cannot
 * write either. A normal close keeps everything.
 *
 * A crash can leave the same states as with SQLite files (`tests/sim/src/disk/replay.ts` compares them):
 *
 * - The data has all synced batches and a prefix of the unsynced batches, each of them complete.
 * - The log has every append that returned. Compactions after the last append may be undone.
 * - The data and the log are independent, so the data may be much older than the log.
 *
 * The `flip…` methods corrupt stored bytes, so that reads fail.
 */
import { type ColumnFamily, EngineError, type TruncationMark, type WriteOp } from "@reefkv/engine"
import type { GroupEntries } from "./GroupEntries.ts"
import { Rot } from "./Rot.ts"
import { applyOps, cloneTrees, emptyTrees, type Trees } from "./trees.ts"

/**
 * The maximum number of unsynced batches. Above it, the oldest batches count as written to disk, just as an operating
 * system would flush them.
 */
export const pendingBatchesMax = 4096

/** A compaction that a crash may undo: the entries that it deleted and the mark that it replaced. */
export interface PendingCompaction {
  readonly groupId: number
  readonly previous: TruncationMark
  readonly dropped: GroupEntries["entries"]
}

export interface CrashOptions {
  /** The number of unsynced batches that survive, the oldest first. Default 0. */
  readonly keepWrites?: number
  /** True if log compactions since the last append survive. Default false. */
  readonly keepCompactions?: boolean
}

export interface MemoryDiskOptions {
  /** Node size of the engine's trees (see Tree). A small one makes deep trees with few entries. */
  readonly nodeSize?: number | undefined
}

export class MemoryDisk {
  /** Increased by each crash. An engine that was opened in an earlier generation is closed. */
  private generation = 0
  private synced: Trees
  private pending: Array<ReadonlyArray<WriteOp>> = []
  private groups = new Map<number, GroupEntries>()
  private compactions: Array<PendingCompaction> = []
  private fault: EngineError | undefined
  private readFault: { error: EngineError; after: number } | undefined
  readonly rot = new Rot()
  /** The trees of the engine that has the disk open. */
  private live: Trees | undefined

  constructor({ nodeSize }: MemoryDiskOptions = {}) {
    this.synced = emptyTrees(nodeSize)
  }

  /** Number of unsynced batches, which a crash may lose. */
  get pendingWrites(): number {
    return this.pending.length
  }

  /** Simulates a power loss: closes the engines that have the disk open, and keeps the state that survives. */
  crash(options: CrashOptions = {}): void {
    this.generation++
    this.live = undefined
    for (const ops of this.pending.slice(0, options.keepWrites ?? 0)) applyOps(this.synced, ops)
    this.pending = []
    // Undo from the newest to the oldest, so that a group compacted twice gets back its first mark and all entries.
    if (options.keepCompactions !== true) {
      for (const compaction of this.compactions.reverse()) {
        this.groups.get(compaction.groupId)?.restore(compaction.previous, compaction.dropped)
      }
    }
    this.compactions = []
  }

  /** An independent copy, to try a crash or damage without changing this disk. */
  fork(): MemoryDisk {
    const other = new MemoryDisk()
    other.synced = cloneTrees(this.synced)
    other.pending = [...this.pending]
    for (const [groupId, group] of this.groups) other.groups.set(groupId, group.copy())
    other.compactions = [...this.compactions]
    return other
  }

  /** While a fault is set, every write, sync, append and compaction fails with it and changes nothing. */
  setFault(fault: EngineError | undefined): void {
    this.fault = fault
  }

  /** Lets `after` more reads succeed, and then fails every read with `error`. Pass undefined to remove the fault. */
  setReadFault(error: EngineError | undefined, after = 0): void {
    this.readFault = error === undefined ? undefined : { error, after }
  }

  // The `flip…` methods inject corruption. Each returns false if its target is absent or already corrupt. `bits` must
  // not be 0.

  /** Corrupts a byte of a value, both in the open engine and in the state that survives a crash. */
  flipValue(cf: ColumnFamily, key: Uint8Array, byte: number, bits: number): boolean {
    return this.rot.flipValue(this.trees(), cf, key, byte, bits)
  }
  /** Corrupts a key. A read that reaches it fails with "corrupt" for the whole file, since the original key is unknown. */
  flipKey(cf: ColumnFamily, key: Uint8Array): boolean {
    return this.rot.flipKey(this.trees(), cf, key)
  }
  /** Corrupts a byte of a log entry's data. */
  flipEntry(groupId: number, index: number, byte: number, bits: number): boolean {
    const group = this.groups.get(groupId)
    return group !== undefined && this.rot.flipEntry(groupId, group, index, byte, bits)
  }
  /** Corrupts a byte of a group's state. */
  flipState(groupId: number, byte: number, bits: number): boolean {
    const group = this.groups.get(groupId)
    return group !== undefined && this.rot.flipState(groupId, group, byte, bits)
  }
  private trees(): Array<Trees> {
    return this.live === undefined ? [this.synced] : [this.live, this.synced]
  }

  /** Opens the disk for an engine. The unsynced batches of a previously closed engine are kept. */
  openTrees(): { readonly trees: Trees; readonly generation: number } {
    for (const ops of this.pending) applyOps(this.synced, ops)
    this.pending = []
    this.live = cloneTrees(this.synced)
    return { trees: this.live, generation: this.generation }
  }
  openGroups(): { readonly groups: Map<number, GroupEntries>; readonly generation: number } {
    return { groups: this.groups, generation: this.generation }
  }

  /**
   * Returns the error with which a write must fail for an engine of this generation, or undefined if the write is
   * allowed.
   */
  refusal(generation: number): EngineError | undefined {
    if (generation !== this.generation) return new EngineError({ reason: "closed", message: "the store has crashed" })
    return this.fault
  }
  /**
   * Returns the error with which a read must fail for an engine of this generation, or undefined if the read is
   * allowed. Counts as one read for `setReadFault`.
   */
  readRefusal(generation: number): EngineError | undefined {
    if (generation !== this.generation) return new EngineError({ reason: "closed", message: "the store has crashed" })
    const fault = this.readFault
    return fault !== undefined && fault.after-- <= 0 ? fault.error : undefined
  }
  written(ops: ReadonlyArray<WriteOp>): void {
    this.pending.push(ops)
    if (this.pending.length > pendingBatchesMax) {
      const flushed = this.pending.splice(0, pendingBatchesMax / 2)
      for (const batch of flushed) applyOps(this.synced, batch)
    }
  }
  syncedAs(trees: Trees): void {
    if (this.pending.length === 0) return
    this.synced = cloneTrees(trees)
    this.pending = []
  }
  compacted(compaction: PendingCompaction): void {
    this.compactions.push(compaction)
  }
  appended(): void {
    if (this.compactions.length > 0) this.compactions = []
  }
}
