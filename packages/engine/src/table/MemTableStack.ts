/**
 * The memtables in front of an engine's files. Each engine extends this class with its own flush and limits. A memtable
 * goes through these states:
 *
 *     active ── full, due, or waited for ──▶ frozen ── flushed ──▶ dropped ── last snapshot released ──▶ memory reused
 *
 * - The active memtable receives all writes. At most one memtable is frozen, and reads use it until its flush has
 *   ended.
 * - A write waits while the active memtable has no space for it. Writes are applied in call order.
 * - During a flush, a bulk write leaves the last space to other writes. It yields to them for that one flush at most.
 * - If a flush fails, the frozen memtable stays. The flush is retried by the next call of `flush`, or by the next write
 *   that finds no space; that caller waits for the result.
 *
 * The methods must be reentrant: a flush may end before `startFlush` returns, and a resumed caller may write again at
 * once. Each method therefore finishes updating the state before it starts a flush or resumes a caller.
 */
import { Deferred, Effect } from "effect"
import type { ReadView } from "../Engine.ts"
import type { EngineError } from "../EngineError.ts"
import type { WriteOp } from "../WriteBatch.ts"
import { WriteGate } from "../WriteGate.ts"
import { lockKeysIn } from "./lockKeys.ts"
import type { MemTable, TableState } from "./MemTable.ts"
import type { BlockPool } from "./ValueBlocks.ts"
import { Writes } from "./Writes.ts"

export type FlushFailure = Effect.Effect<never, EngineError>
type Result = Effect.Effect<void, EngineError>

/** The share of a memtable that bulk writes leave to other writes during a flush. */
const bulkSpareShare = 0.1

const isOfLock = ({ cf }: WriteOp): boolean => cf === "lock"

export abstract class MemTableStack<T extends MemTable> {
  /** The active memtable, and then the frozen one if there is one. */
  all: ReadonlyArray<T>
  /** The latest state of each memtable in `all`, for reads. */
  states: ReadonlyArray<TableState>
  isFlushing = false
  /** The size at which the active memtable is full. */
  protected fullBytes: number
  /** While this is set, no flush starts. */
  protected isPaused = false
  /** Why the last flush failed. */
  protected failure: FlushFailure | undefined
  protected readonly gate = new WriteGate(() => this.isClosed || this.hasRoom())
  /** Completed when the running flush makes progress or ends. Exists only while a bulk write waits. */
  private progressed: Deferred.Deferred<void> | undefined
  private isDue = false
  private isClosed = false
  /** The pending result for each memtable that a caller of `flush` is waiting for. */
  private readonly flushed = new Map<T, Deferred.Deferred<void, EngineError>>()
  /** Snapshots share these states until the next write or flush. */
  private snapshotStates: ReadonlyArray<TableState> | undefined
  private readonly pool: BlockPool
  /** The memory of a dropped memtable, for the next one. */
  private spare: Writes | undefined

  /**
   * `memtables` are the initial memtables, newest first. If they include a frozen memtable, it is flushed after the
   * first write.
   */
  constructor(pool: BlockPool, memtables: ReadonlyArray<T>, fullBytes: number) {
    this.pool = pool
    this.all = memtables
    this.states = memtables.map(({ families }) => families)
    this.fullBytes = fullBytes
  }

  /** Writes `frozen` to the files, and calls `onEnd` once. */
  protected abstract startFlush(frozen: T, onEnd: (failure: FlushFailure | undefined) => void): void
  /**
   * Creates the empty memtable that follows `frozen`, using `writes` as its memory. Also returns the size at which the
   * new memtable is full.
   */
  protected abstract successorOf(frozen: T, writes: Writes): { readonly memtable: T; readonly fullBytes: number }
  /**
   * True if the active memtable may accept another batch. During a flush, `spareBytes` of its space do not count. If
   * the result becomes true during a flush, the subclass must call `onFlushProgress`.
   */
  protected abstract hasRoom(spareBytes?: number): boolean
  /** Called as soon as the operations are visible to reads, before any later batch is written. */
  protected abstract onWritten(ops: ReadonlyArray<WriteOp>): void
  /** Returns a view of the latest state, which includes both the memtables and the files. */
  protected abstract latest(): Pick<ReadView, "scan">

  get active(): T {
    return this.all[0]!
  }
  get frozen(): T | undefined {
    return this.all[1]
  }
  get bytes(): number {
    return this.active.bytes + (this.frozen?.bytes ?? 0)
  }

  /**
   * Returns a snapshot of each memtable, which later writes do not change. After `release`, the snapshots' memory may
   * be reused by other memtables.
   */
  snapshot(): { readonly states: ReadonlyArray<TableState>; readonly release: () => void } {
    const { all } = this
    for (const memtable of all) memtable.openSnapshots++
    const release = () => {
      for (const memtable of all) {
        memtable.openSnapshots--
        this.recycle(memtable)
      }
    }
    this.snapshotStates ??= all.map((memtable) => memtable.state())
    return { states: this.snapshotStates, release }
  }

  /** Runs `work`, which must call `write`, as soon as the active memtable has space. */
  admit(work: () => Result): Result {
    const result = this.gate.admit(work)
    if (this.failure !== undefined && !this.hasRoom()) this.advance()
    return result
  }

  /** Waits until a bulk write may call `admit`. */
  readonly bulkTurn: Effect.Effect<void> = Effect.suspend(() => this.awaitSpareRoom(this.frozen))

  private awaitSpareRoom(flushing: T | undefined): Effect.Effect<void> {
    const hasEnded = !this.isFlushing || this.frozen !== flushing
    if (hasEnded || this.hasRoom(bulkSpareShare * this.fullBytes)) return Effect.void
    this.progressed ??= Deferred.makeUnsafe()
    return Effect.flatMap(Deferred.await(this.progressed), () => this.awaitSpareRoom(flushing))
  }

  /** Admits the waiting writes that have room now, the bulk writes last. */
  protected onFlushProgress(): void {
    this.gate.letIn()
    this.wakeBulkWrites()
  }

  private wakeBulkWrites(): void {
    const { progressed } = this
    this.progressed = undefined
    if (progressed !== undefined) Deferred.doneUnsafe(progressed, Effect.void)
  }

  write(ops: ReadonlyArray<WriteOp>): void {
    const { lock } = this.active.families
    if (lock.olderKeys === undefined && lock.sorted.count === 0 && lock.ranges.count === 0 && ops.some(isOfLock)) {
      lock.olderKeys = lockKeysIn(this.latest())
    }
    this.active.write(ops)
    this.snapshotStates = undefined
    this.onWritten(ops)
    if (this.failure === undefined) this.advance()
  }

  /**
   * Starts to flush all batches that were written until now. The returned effect completes when the files have them, or
   * when a flush fails.
   */
  flush(): Result {
    const last = this.isDue || !this.active.isEmpty ? this.active : this.frozen
    if (last === undefined) return Effect.void
    const flushed = this.flushed.getOrInsertComputed(last, () => Deferred.makeUnsafe<void, EngineError>())
    this.advance()
    return Deferred.await(flushed)
  }

  /** Runs all waiting writes, even if the memtable is full. No further write may follow. */
  close(): void {
    this.isClosed = true
    this.gate.letIn()
  }

  /** Makes the active memtable count as full, even if it is empty. */
  protected markDue(): void {
    this.isDue = true
  }

  /** Freezes the active memtable if that is due, and starts to flush the frozen one. */
  protected advance(): void {
    if (this.isFlushing || this.isPaused) return
    if (this.failure !== undefined && this.flushed.size === 0 && !this.gate.hasWaiting) return
    const frozen = this.frozen ?? this.freezeIfDue()
    if (frozen === undefined) return
    this.isFlushing = true
    this.startFlush(frozen, (failure) => {
      this.isFlushing = false
      this.failure = failure
      if (failure === undefined) this.onFlushed(frozen)
      else this.onFailed(failure)
      this.wakeBulkWrites()
    })
  }

  private freezeIfDue(): T | undefined {
    const { active } = this
    const isFull = active.bytes >= this.fullBytes && !active.isEmpty
    if (!(isFull || this.isDue || this.flushed.has(active))) return undefined
    const { fullBytes, memtable } = this.successorOf(active, this.spare ?? new Writes(this.pool))
    this.spare = undefined
    this.isDue = false
    this.fullBytes = fullBytes
    this.setMemTables([memtable, active])
    return active
  }

  private onFlushed(frozen: T): void {
    const flushed = this.flushed.get(frozen)
    this.flushed.delete(frozen)
    this.setMemTables([this.active])
    this.recycle(frozen)
    this.advance()
    if (flushed !== undefined) Deferred.doneUnsafe(flushed, Effect.void)
    this.gate.letIn()
  }

  private onFailed(failure: FlushFailure): void {
    const waiting = [...this.flushed.values()]
    this.flushed.clear()
    this.gate.letIn()
    // Fail the remaining writes, unless a caller that `letIn` has resumed has retried the flush. They then wait for the
    // result of that retry.
    if (this.failure === failure && !this.isFlushing) this.gate.refuse(failure)
    for (const flushed of waiting) Deferred.doneUnsafe(flushed, failure)
  }

  private setMemTables(memtables: ReadonlyArray<T>): void {
    this.all = memtables
    this.states = memtables.map(({ families }) => families)
    this.snapshotStates = undefined
  }

  private recycle(memtable: T): void {
    if (this.all.includes(memtable) || memtable.openSnapshots > 0) return
    memtable.writes.clear()
    this.spare = memtable.writes
  }
}
