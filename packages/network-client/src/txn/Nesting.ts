/**
 * Detects a transaction that is started inside the function of another one, and that keeps the outer one from committing. Typically
 * a helper writes through `db` instead of `tx`. There are two cases:
 *
 * - Both write the same key. The inner transaction commits, so the outer one has a conflict and runs again, and so does the inner
 *   write. A single such conflict is allowed, because tests provoke retries this way. The repetition of the write is refused.
 *   For a serializable transaction the same holds if it has only read the key.
 * - The inner transaction waits for a lock of the outer one, whose function waits for the inner one.
 *
 * Inner transactions that write other keys are not affected. runBody.ts finds the outer transaction of a call.
 */
import { hex, mapKey, printable } from "@reefkv/wire"
import { KvError } from "../contract/KvError.ts"
import type { WriteBuffer } from "./WriteBuffer.ts"

/** A function need not await the inner transaction. If the function ends within this time, both succeed. */
const lockWaitMsMax = 5_000
/**
 * The inner transaction gives up this long before the outer one's deadline, which is more than a store lets it wait. Otherwise it would get
 * the lock when the outer one fails, and write although that error says that nothing was written.
 */
const beforeDeadlineMs = 1_500
/** With a short deadline, a function that does not await the inner transaction still gets this time. */
const lockWaitMsMin = 900
/** The most keys of inner transactions that one run remembers. */
const innerKeysMax = 1_048_576

/** One run of a transaction's function. */
export interface Run {
  readonly nesting: Nesting
  readonly isOpen: boolean
  readonly deadlineMs: number
  /** Undefined before the first read. Until then no write of another transaction causes a conflict. */
  readonly startTs: bigint | undefined
  /** The timestamp in its locks. */
  readonly lockTs: bigint | undefined
  /** See RerunLock.ts. */
  readonly rerunLock: { hasLockAt(key: Uint8Array): boolean; release(): void } | undefined
  /** The function has started a transaction. */
  hasInner: boolean
  /** What inner transactions have committed since `startTs`, by `mapKey`. */
  innerKeys: Map<string, Uint8Array> | undefined
  /** True if the run cannot commit after another transaction has written the key. */
  canConflict(key: Uint8Array): boolean
}

/** For one call of `transaction`, with all its runs. */
export class Nesting {
  private outer: Run | undefined
  /** The keys that an earlier run has written both itself and by an inner transaction. */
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

  /** This transaction needs the key. An outer function may be waiting for it, so that one must not keep its rerun lock on it. */
  releaseRerunLocksAt(key: Uint8Array): void {
    for (let run = this.outer; run !== undefined; run = run.nesting.outer) {
      if (run.isOpen && run.rerunLock?.hasLockAt(key) === true) run.rerunLock.release()
    }
  }

  /** Otherwise transactions that each start the next one would keep all earlier ones in memory. */
  end(): void {
    this.outer = undefined
  }

  /** The error if a commit of these writes would repeat a conflict with an outer transaction. */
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

  /** The error if the function must not run again after the conflict of `run`. */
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

  /** The error if the lock belongs to an outer transaction whose function does not end. */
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
