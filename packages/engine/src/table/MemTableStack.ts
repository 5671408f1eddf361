/**
 * The memtables in front of an engine's files. Each engine extends this class with its flush and its limits.
 *
 *    active ── full, due, or waited for ──▶ frozen ── flushed ──▶ dropped ── last snapshot released ──▶ memory reused
 *
 * - The active memtable receives all writes. At most one memtable is frozen, and reads use it until its flush has ended.
 * - A write that finds no room in the active memtable waits. Writes are applied in the order of their calls.
 * - If a flush fails, the frozen memtable stays. The next write that finds no room, or the next call of `flush`, repeats the flush
 *   and waits for its result.
 *
 * A flush may end before `startFlush` returns, and a caller that is resumed may write again at once. So each method completes its
 * change of the state before it starts a flush or resumes a caller.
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

const isOfLock = ({ cf }: WriteOp): boolean => cf === "lock"

export abstract class MemTableStack<T extends MemTable> {
  /** The active memtable, and then the frozen one if there is one. */
  all: ReadonlyArray<T>
  /** The latest states of the same memtables, for reads. */
  states: ReadonlyArray<TableState>
  isFlushing = false
  /** The size at which the active memtable is full. */
  protected fullBytes: number
  /** While this is set, no flush starts. */
  protected isPaused = false
  /** Why the last flush failed. */
  protected failure: FlushFailure | undefined
  protected readonly gate = new WriteGate(() => this.isClosed || this.hasRoom())
  private isDue = false
  private isClosed = false
  /** For each memtable that a caller of `flush` waits for. */
  private readonly flushed = new Map<T, Deferred.Deferred<void, EngineError>>()
  /** Snapshots share these states until the next write or flush. */
  private snapshotStates: ReadonlyArray<TableState> | undefined
  private readonly pool: BlockPool
  /** The memory of a dropped memtable, for the next one. */
  private spare: Writes | undefined

  /** A frozen memtable in `memtables` is flushed after the first write. */
  constructor(pool: BlockPool, memtables: ReadonlyArray<T>, fullBytes: number) {
    this.pool = pool
    this.all = memtables
    this.states = memtables.map(({ families }) => families)
    this.fullBytes = fullBytes
  }

  /** Writes `frozen` to the files, and calls `onEnd` once. */
  protected abstract startFlush(frozen: T, onEnd: (failure: FlushFailure | undefined) => void): void
  /** The empty memtable that follows `frozen`, in the memory `writes`, and the size at which it is full. */
  protected abstract successorOf(frozen: T, writes: Writes): { readonly memtable: T; readonly fullBytes: number }
  /** True if the active memtable may take another batch. If that changes during a flush, call `gate.letIn`. */
  protected abstract hasRoom(): boolean
  /** Called when reads see the operations, before any later batch is written. */
  protected abstract onWritten(ops: ReadonlyArray<WriteOp>): void
  /** The memtables together with the files. */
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

  /** The current states, which later writes do not change. After `release` other memtables may overwrite their memory. */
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

  /** Runs `work`, which calls `write`, when the active memtable has room. */
  admit(work: () => Result): Result {
    const result = this.gate.admit(work)
    if (this.failure !== undefined && !this.hasRoom()) this.advance()
    return result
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
    const flushed = this.flushed.get(last) ?? Deferred.makeUnsafe<void, EngineError>()
    this.flushed.set(last, flushed)
    this.advance()
    return Deferred.await(flushed)
  }

  /** Runs the waiting writes, with or without room. No other write may follow. */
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
    // A caller that `letIn` has resumed may have repeated the flush. The remaining writes then wait for that result.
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
