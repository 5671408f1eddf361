/**
 * Writes a table in memory to RocksDB as one transaction, so that a crash keeps all of its batches or none. The transaction is filled
 * a few rows at a time: first the sweep, which could delete a new row, then the deleted ranges, and then the rows in key order.
 */
import { allFamilies } from "@reefkv/engine"
import { deleted, type MemTable } from "@reefkv/engine/table"
import { notePut } from "./GoneRanges.ts"
import { type Gone, stageGone } from "./goneRecords.ts"
import type { Rows, Stage } from "./Rows.ts"
import { rangesOf, type Swept, sweep } from "./Sweeper.ts"
import { spaceOf } from "./spaces.ts"

/** Rows of one turn of the event loop: about 2 ms. A table with fewer is committed on the calling thread. */
const rowsPerTurn = 512
/** A commit can meet a checkpoint that changes RocksDB's tables; then it is repeated, at most this often. */
const commitsMax = 5

const noKey = new Uint8Array(0)
const everything = { start: noKey, end: undefined, reverse: false }

export interface TableCommitOptions {
  readonly rows: Rows
  readonly table: MemTable
  readonly gone: Gone
  /** Sweeps as much as a write with so many operations. */
  readonly sweepOps: number
  readonly swept: Swept
  /** False: everything happens in `start`. */
  readonly threaded: boolean
  /** Called before RocksDB's state changes. Throws EngineError. */
  readonly beforeCommit: () => void
  /** One of these is called, once. */
  readonly onCommitted: (gone: Gone) => void
  readonly onFailed: (cause: unknown) => void
}

interface Attempt {
  readonly stage: Stage
  /** Yields the rows of each step, and returns the gone ranges after the table. */
  readonly steps: Generator<number, Gone>
}

export class TableCommit {
  private readonly options: TableCommitOptions
  private commits = 0
  /** Undefined while RocksDB commits, and afterwards. */
  private attempt: Attempt | undefined
  private staged = 0
  private hasTurn = false

  constructor(options: TableCommitOptions) {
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
    this.advance(threaded ? rowsPerTurn : Number.POSITIVE_INFINITY)
  }

  /** Stages about `count` rows now. Later turns of the event loop do the rest. */
  advance(count: number): void {
    const { attempt } = this
    if (attempt === undefined) return
    let gone: Gone | undefined
    try {
      for (const end = this.staged + count; gone === undefined && this.staged <= end; ) {
        const step = attempt.steps.next()
        if (step.done === true) gone = step.value
        else this.staged += step.value
      }
    } catch (cause) {
      this.onRefused(attempt.stage, cause)
      return
    }
    if (gone === undefined) this.takeTurn()
    else this.commit(attempt.stage, gone)
  }

  private takeTurn(): void {
    if (this.hasTurn) return
    this.hasTurn = true
    setImmediate(() => {
      this.hasTurn = false
      this.advance(rowsPerTurn)
    })
  }

  private commit(stage: Stage, gone: Gone): void {
    const { beforeCommit, onCommitted, rows, threaded } = this.options
    this.attempt = undefined
    try {
      beforeCommit()
      if (threaded && (this.staged > rowsPerTurn || rows.stalled)) {
        stage.commitLater((cause) => (cause === undefined ? onCommitted(gone) : this.onRefused(stage, cause)))
        return
      }
      stage.commit()
    } catch (cause) {
      this.onRefused(stage, cause)
      return
    }
    onCommitted(gone)
  }

  private onRefused(stage: Stage, cause: unknown): void {
    this.attempt = undefined
    stage.abort()
    if (this.commits < commitsMax && isConflict(cause)) this.start()
    else this.options.onFailed(cause)
  }
}

function* fill(stage: Stage, { gone: before, rows, sweepOps, swept, table }: TableCommitOptions): Attempt["steps"] {
  let gone = before
  rows.setStamp(gone.number)
  // A sweep reads two rows for each operation.
  const opsPerTurn = rowsPerTurn / 2
  for (let left = sweepOps; left > 0 && rangesOf(gone) > 0; left -= opsPerTurn) {
    const ops = Math.min(left, opsPerTurn)
    gone = sweep(rows, stage, gone, ops, swept)
    yield 2 * ops
  }
  for (const cf of allFamilies) {
    for (const { end = noKey, start } of table.families[cf].ranges.ranges) {
      const number = gone.number + 1
      gone = { number, families: { ...gone.families, [cf]: gone.families[cf].with(start, end, number) } }
    }
  }
  rows.setStamp(gone.number)
  for (const cf of allFamilies) {
    const space = spaceOf[cf]
    const ranges = gone.families[cf]
    for (const cursor = table.families[cf].cursor(everything); cursor.key !== undefined; cursor.next()) {
      const { key } = cursor
      const value = cursor.value()
      if (value === deleted) stage.delete(space, key)
      else {
        const range = ranges.list.length === 0 ? undefined : ranges.at(key)
        if (range !== undefined) notePut(range, key)
        stage.put(space, key, value)
      }
      yield 1
    }
  }
  if (gone !== before) stageGone(stage, before, gone)
  return gone
}

const isConflict = (cause: unknown): boolean =>
  typeof cause === "object" &&
  cause !== null &&
  "code" in cause &&
  (cause.code === "ERR_TRY_AGAIN" || cause.code === "ERR_BUSY")
