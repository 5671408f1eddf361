/**
 * Our own memtables in front of RocksDB. Writing a row to RocksDB costs several times as much as writing it to such a
 * memtable, and is cheaper if rows arrive in key order. Writes are therefore collected here, and RocksDB receives only
 * the last write of each key (MemTableCommit.ts).
 *
 * After a failed commit, no write is accepted until a retry of the commit has succeeded.
 */
import {
  allFamilies,
  type BlockPool,
  type EngineError,
  type FlushFailure,
  MemTable,
  MemTableStack,
  type ReadView,
  type WriteOp,
  type Writes
} from "@reefkv/engine"
import type { Effect } from "effect"
import type { MemTableCommit } from "./MemTableCommit.ts"

type OnEnd = (failure: FlushFailure | undefined) => void

export interface RocksdbMemTablesOptions {
  readonly tableBytes: number
  readonly pool: BlockPool
  /** The first memtable, which contains the batches replayed from the journal. */
  readonly first: MemTable
  /** The size limit that applies until a memtable has exceeded `tableBytes`. */
  readonly firstBytes: number
  /** Creates the commit of a memtable without starting it. The commit calls `onEnd` once. */
  readonly commitOf: (memtable: MemTable, sweeps: boolean, onEnd: OnEnd) => MemTableCommit
  /** Returns a view of the latest state, which includes both the memtables and RocksDB. */
  readonly latest: () => ReadView
  readonly onWritten: (ops: ReadonlyArray<WriteOp>) => void
  /** True while RocksDB delays writes. */
  readonly isDelayed: () => boolean
}

/**
 * Each written operation advances the frozen memtable's commit by this many rows. The commit is therefore fully staged
 * before the next memtable is half full.
 */
const rowsPerOp = 2
/**
 * The size of a memtable while RocksDB delays writes, as a fraction of `tableBytes`. RocksDB delays a commit in
 * proportion to its size, so a write would wait for seconds behind a full-sized memtable.
 */
const delayedShare = 1 / 32

export const isRangeDelete = ({ type }: WriteOp): boolean => type === "deleteRange" || type === "deleteFrom"

export class RocksdbMemTables extends MemTableStack<MemTable> {
  private readonly options: RocksdbMemTablesOptions
  private commit: MemTableCommit | undefined
  private nextCommitSweeps = false

  constructor(options: RocksdbMemTablesOptions) {
    super(options.pool, [options.first], options.firstBytes)
    this.options = options
  }

  get deletesRanges(): boolean {
    return this.states.some((families) => allFamilies.some((cf) => families[cf].ranges.count > 0))
  }

  /** Like `flush`, with a commit that also deletes some dead rows (Sweeper.ts). */
  sweep(): Effect.Effect<void, EngineError> {
    this.nextCommitSweeps = true
    this.markDue()
    return this.flush()
  }

  protected hasRoom(spareBytes = 0): boolean {
    return this.frozen === undefined || (this.isFlushing && this.active.bytes + spareBytes < this.fullBytes)
  }

  protected onWritten(ops: ReadonlyArray<WriteOp>): void {
    // Commit a range delete soon, because its rows can be swept only after RocksDB has the tombstone.
    if (ops.some(isRangeDelete)) this.markDue()
    this.options.onWritten(ops)
    this.commit?.advance(rowsPerOp * ops.length)
  }

  protected latest(): ReadView {
    return this.options.latest()
  }

  protected successorOf(frozen: MemTable, writes: Writes) {
    const { isDelayed, tableBytes } = this.options
    const usualBytes = frozen.bytes > tableBytes ? tableBytes : Math.max(tableBytes, this.fullBytes)
    return { memtable: new MemTable(writes), fullBytes: isDelayed() ? tableBytes * delayedShare : usualBytes }
  }

  protected startFlush(frozen: MemTable, onEnd: OnEnd): void {
    this.commit = this.options.commitOf(frozen, this.nextCommitSweeps, (failure) => {
      this.commit = undefined
      onEnd(failure)
    })
    this.nextCommitSweeps = false
    this.commit.start()
  }
}
