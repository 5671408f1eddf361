/**
 * Detects a transaction that is started inside the function of another one, and that keeps the outer one from committing. Such a
 * write is made in `db.outside`, or is one that the database could not refuse (its ProgramRuns.ts). There are two cases:
 *
 * - Both write the same key. The inner transaction commits, so the outer one has a conflict and runs again, and so does the inner
 *   write. A single such conflict is allowed, because tests provoke retries this way. The repetition of the write is refused.
 *   For a serializable transaction the same holds if it has only read the key.
 * - The inner transaction waits for a lock of the outer one, whose function waits for the inner one.
 *
 * Inner transactions that write other keys are not affected. runBody.ts finds the outer transaction of a call.
 */
import { hex, mapKey, printable } from "@reefkv/wire"
import { KvError } from "../../contract/KvError.ts"
import type { WriteBuffer } from "../buffer/WriteBuffer.ts"

/**
 * The longest time that an inner transaction waits for a lock of the outer one. The wait is not always a deadlock,
 * because the outer function need not await the inner transaction. If that function ends within this time, both
 * transactions succeed.
 */
const lockWaitMsMax = 5_000
/**
 * The inner transaction gives up this long before the outer transaction's deadline. The margin is longer than one lock
 * wait in a store. Without it, the inner transaction would get the lock when the outer one times out, and would write
 * although the timeout error says that nothing was written.
 */
const beforeDeadlineMs = 1_500
/**
 * The shortest wait before an inner transaction gives up. It applies when the outer transaction's deadline is close.
 */
const lockWaitMsMin = 900
/** The most keys of inner transactions that one run remembers. */
const innerKeysMax = 1_048_576

/** One run of a transaction's function. */
export interface Run {
  readonly nesting: Nesting
  readonly isOpen: boolean
  readonly deadlineMs: number
  /**
   * The snapshot timestamp, or undefined before the first read. Until then, no write of another transaction causes a
   * conflict.
   */
  readonly startTs: bigint | undefined
  /** The start timestamp that the run's locks carry. */
  readonly lockTs: bigint | undefined
  /** The locks that were taken before this retry, so that it does not conflict again. See RerunLock.ts. */
  readonly rerunLock: { hasLockAt(key: Uint8Array): boolean; release(): void } | undefined
  /** Like `rerunLock`, for keys that the run does not write. See SharedRerunLock.ts. */
  readonly sharedLock: Run["rerunLock"]
  /** True if the function has started an inner transaction. */
  hasInner: boolean
  /** The keys that inner transactions have committed since `startTs`, indexed by `mapKey`. */
  innerKeys: Map<string, Uint8Array> | undefined
  /** True if the run cannot commit after another transaction has written the key. */
  canConflict(key: Uint8Array): boolean
}

/** The nesting state of one call of `transaction`, shared by all runs of its function. */
export class Nesting {
  /** The number of the first run that has written a key again after a read of it through `db` (LaterReads.ts). */
  firstOutdatedAttempt: number | undefined
  private outer: Run | undefined
  /** The keys on which an earlier run conflicted with its own inner transactions. */
  private conflicting: ReadonlySet<string> | undefined

  constructor(outer: Run | undefined) {
    this.outer = outer
    if (outer !== undefined) outer.hasInner = true
  }

  /** True while the function that has started this transaction is running. */
  get isInner(): boolean {
    return this.outer?.isOpen === true
  }

  /** True if the function of `run` has started this transaction, directly or through other transactions. */
  isWithin(run: Run): boolean {
    for (let outer = this.outer; outer !== undefined; outer = outer.nesting.outer) if (outer === run) return true
    return false
  }

  /**
   * Releases the rerun lock of each outer transaction that has locked `key`. This transaction needs the key, and the
   * outer function may be waiting for this transaction, so keeping the lock could deadlock.
   */
  releaseRerunLocksAt(key: Uint8Array): void {
    for (let run = this.outer; run !== undefined; run = run.nesting.outer) {
      if (run.isOpen && run.rerunLock?.hasLockAt(key) === true) run.rerunLock.release()
      if (run.isOpen && run.sharedLock?.hasLockAt(key) === true) run.sharedLock.release()
    }
  }

  /**
   * Drops the reference to the outer run. Otherwise a chain of transactions that each start the next would stay in
   * memory.
   */
  end(): void {
    this.outer = undefined
  }

  /** Returns an error if committing these writes would repeat a conflict with an outer transaction. */
  checkCommit(writes: WriteBuffer): KvError | undefined {
    for (let run = this.outer; run !== undefined; run = run.nesting.outer) {
      const { conflicting } = run.nesting
      if (conflicting === undefined || !run.isOpen || run.startTs === undefined) continue
      for (const { key, op } of writes.mutations()) {
        if (op === "lock" || !(conflicting.has(mapKey(key)) || run.canConflict(key))) continue
        return mistake(key, "The first run of the function has applied that separate write; it was not repeated")
      }
    }
    return undefined
  }

  onCommitted(writes: WriteBuffer): void {
    for (let run = this.outer; run !== undefined; run = run.nesting.outer) {
      if (run.startTs === undefined) continue
      run.innerKeys ??= new Map()
      for (const { key, op } of writes.mutations()) {
        if (op !== "lock" && run.innerKeys.size < innerKeysMax) run.innerKeys.set(mapKey(key), key)
      }
    }
  }

  /**
   * Called after `run` had a conflict. Returns an error if inner transactions have now caused a conflict for the second
   * time.
   */
  checkRerun(run: Run): KvError | undefined {
    const both = [...(run.innerKeys?.values() ?? [])].filter((key) => run.canConflict(key))
    const [first] = both
    if (first === undefined) return undefined
    if (this.conflicting !== undefined) {
      return mistake(first, "Two runs of the function have applied such a separate write, and none has committed")
    }
    this.conflicting = new Set(both.map(mapKey))
    return undefined
  }

  /**
   * Returns an error if the awaited lock belongs to an outer transaction whose function is still running after the
   * allowed wait.
   */
  checkWait(key: Uint8Array, lockTs: bigint, sinceMs: number, nowMs: number): KvError | undefined {
    if (nowMs - sinceMs < lockWaitMsMin) return undefined
    for (let run = this.outer; run !== undefined; run = run.nesting.outer) {
      if (
        run.isOpen &&
        run.lockTs === lockTs &&
        nowMs >= Math.min(sinceMs + lockWaitMsMax, run.deadlineMs - beforeDeadlineMs)
      ) {
        return mistake(key, "That separate write waited for the transaction's own lock, and was not applied")
      }
    }
    return undefined
  }
}

const mistake = (key: Uint8Array, outcome: string): KvError =>
  new KvError({
    reason: "invalid-argument",
    message: `transaction: ${printable(key)} is used by the transaction, and is also written through \`db\` inside its function. ${outcome}. Write through \`tx\` there`,
    keyHex: hex(key)
  })
