/**
 * Writes a memtable to RocksDB as one transaction, so that a crash keeps all of its batches or none. The transaction is
 * filled a few rows at a time, in this order:
 *
 * 1. The sweep, which deletes rows under old range tombstones. It comes first because it could otherwise delete a new
 *    row.
 * 2. The memtable's deleted ranges.
 * 3. The memtable's rows, in key order.
 */

import { codeOf } from "@reefkv/base"
import type { VersionFilter } from "@reefkv/engine"
import { allFamilies, deleted, type MemTable } from "@reefkv/engine"
import { notePut } from "./RangeTombstones.ts"
import { stageLastBatch } from "./RocksdbJournal.ts"
import type { Rows, Stage } from "./Rows.ts"
import { rangesOf, type Swept, sweep } from "./Sweeper.ts"
import { spaceOf } from "./spaces.ts"
import { stageTombstones, type Tombstones } from "./tombstoneRecords.ts"

/**
 * The rows to stage per event-loop tick, which takes about 2 ms. A memtable with fewer rows is committed on the calling
 * thread. Tests lower the limit.
 */
export const commitLimits = { rowsPerYield: 512 }
/**
 * The maximum number of attempts at a commit. A commit is retried if RocksDB reports a conflict, which it can do
 * when its own memtables have changed meanwhile.
 */
const commitsMax = 5

const noKey = new Uint8Array(0)
const everything = { start: noKey, end: undefined, reverse: false }

export interface MemTableCommitOptions {
  readonly rows: Rows
  readonly filter: VersionFilter
  readonly memtable: MemTable
  /** The number of the memtable's last batch in the journal. */
  readonly lastBatch: number
  readonly tombstones: Tombstones
  /** How much to sweep in this commit, measured as the share of a write with this many operations. */
  readonly sweepOps: number
  readonly swept: Swept
  /** If false, `start` runs the whole commit on the calling thread. */
  readonly threaded: boolean
  /** Called before RocksDB's state changes. Throws EngineError. */
  readonly beforeCommit: () => void
  /** Exactly one of `onCommitted` and `onFailed` is called, once. */
  readonly onCommitted: (tombstones: Tombstones) => void
  readonly onFailed: (cause: unknown) => void
}

interface Attempt {
  readonly stage: Stage
  /**
   * Fills the transaction. Yields the number of rows that each step has staged, and returns the range tombstones as
   * they will be after the commit.
   */
  readonly steps: Generator<number, Tombstones>
}

export class MemTableCommit {
  private readonly options: MemTableCommitOptions
  private commits = 0
  /** The transaction that is being filled. Undefined while RocksDB commits it, and afterwards. */
  private attempt: Attempt | undefined
  private staged = 0
  private isScheduled = false

  constructor(options: MemTableCommitOptions) {
    this.options = options
  }

  start(): void {
    const { onFailed, rows, threaded } = this.options
    try {
      if (rows.failure !== undefined) rows.resume()
      const stage = rows.stage()
      this.attempt = { stage, steps: fill(stage, this.options) }
    } catch (cause) {
      onFailed(cause)
      return
    }
    this.staged = 0
    this.commits++
    this.advance(threaded ? commitLimits.rowsPerYield : Number.POSITIVE_INFINITY)
  }

  /** Stages about `count` rows now. Later event-loop ticks do the rest. */
  advance(count: number): void {
    const { attempt } = this
    if (attempt === undefined) return
    let tombstones: Tombstones | undefined
    try {
      for (const end = this.staged + count; tombstones === undefined && this.staged <= end;) {
        const step = attempt.steps.next()
        if (step.done === true) tombstones = step.value
        else this.staged += step.value
      }
    } catch (cause) {
      this.onRefused(attempt.stage, cause)
      return
    }
    if (tombstones === undefined) this.scheduleSlice()
    else this.commit(attempt.stage, tombstones)
  }

  private scheduleSlice(): void {
    if (this.isScheduled) return
    this.isScheduled = true
    setImmediate(() => {
      this.isScheduled = false
      this.advance(commitLimits.rowsPerYield)
    })
  }

  private commit(stage: Stage, tombstones: Tombstones): void {
    const { beforeCommit, onCommitted, rows, threaded } = this.options
    this.attempt = undefined
    try {
      beforeCommit()
      if (threaded && (this.staged > commitLimits.rowsPerYield || rows.stalled)) {
        stage.commitLater((cause) => (cause === undefined ? onCommitted(tombstones) : this.onRefused(stage, cause)))
        return
      }
      stage.commit()
    } catch (cause) {
      this.onRefused(stage, cause)
      return
    }
    onCommitted(tombstones)
  }

  private onRefused(stage: Stage, cause: unknown): void {
    this.attempt = undefined
    stage.abort()
    if (this.commits < commitsMax && isConflict(cause)) this.start()
    else this.options.onFailed(cause)
  }
}

function* fill(
  stage: Stage,
  { tombstones: before, filter, lastBatch, rows, sweepOps, swept, memtable }: MemTableCommitOptions
): Attempt["steps"] {
  let tombstones = before
  // Clear a stale filter before staging anything. Clearing it later would lose the keys that are staged but not yet
  // committed.
  filter.clearIfStale()
  rows.setStamp(tombstones.number)
  // A sweep reads two rows for each operation.
  const opsPerYield = commitLimits.rowsPerYield / 2
  for (let left = sweepOps; left > 0 && rangesOf(tombstones) > 0; left -= opsPerYield) {
    const ops = Math.min(left, opsPerYield)
    tombstones = sweep(rows, stage, tombstones, ops, swept)
    yield 2 * ops
  }
  for (const cf of allFamilies) {
    for (const { end = noKey, start } of memtable.families[cf].ranges.ranges) {
      const number = tombstones.number + 1
      tombstones = {
        number,
        families: { ...tombstones.families, [cf]: tombstones.families[cf].with(start, end, number) }
      }
    }
  }
  rows.setStamp(tombstones.number)
  for (const cf of allFamilies) {
    const space = spaceOf[cf]
    const ranges = tombstones.families[cf]
    for (const cursor = memtable.families[cf].cursor(everything); cursor.key !== undefined; cursor.next()) {
      const { key } = cursor
      const value = cursor.value()
      if (value === deleted) stage.delete(space, key)
      else {
        const range = ranges.list.length === 0 ? undefined : ranges.at(key)
        if (range !== undefined) notePut(range, key)
        if (cf === "write") filter.add(key)
        stage.put(space, key, value)
      }
      yield 1
    }
  }
  if (tombstones !== before) stageTombstones(stage, before, tombstones)
  stageLastBatch(stage, lastBatch)
  return tombstones
}

const isConflict = (cause: unknown): boolean => ["ERR_TRY_AGAIN", "ERR_BUSY"].includes(codeOf(cause))
