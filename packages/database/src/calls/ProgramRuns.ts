/**
 * Decides what a call on `db` does inside the function of one of that database's transactions.
 *
 * | call                 | what happens                                                                           |
 * | -------------------- | -------------------------------------------------------------------------------------- |
 * | a read               | It takes a new snapshot, and the commit checks it (LaterReads.ts of the client).       |
 * | a write              | It is refused if the function awaits it (awaitedByRun.ts). Otherwise it runs outside.  |
 * | a nested transaction | It counts as a write if it has written, and otherwise as its reads.                    |
 * | a lock               | If the function awaits it, the lock's function is a part of the transaction's function. |
 *
 * A write takes its arguments and its position in the write queue at once, like any other. Only its start waits until
 * it is known whether the function awaits it.
 */
import {
  type Claim,
  type CommitLimit,
  callingRun,
  callingTransaction,
  type KvSnapshot,
  outside,
  recording,
  type Space,
  type Start,
  type Store,
  type StoreTransaction,
  WriteQueue
} from "@reefkv/client"
import { errorIn } from "../errors/errors.ts"
import type { OnEvent } from "../events/events.ts"
import { isAwaitedByRun } from "./awaitedByRun.ts"

type OpenRun = NonNullable<ReturnType<typeof callingRun>>

/**
 * The microtasks that pass before the stack trace is read. An async function that returns the call's promise subscribes
 * to it only after one microtask, and a wrapper in the form of a thenable after further ones.
 */
const microtasksBeforeTrace = 3

/** One run of the function of `db.transaction`. */
export class ProgramRun {
  readonly runs: ProgramRuns
  readonly open: OpenRun
  readonly txn: StoreTransaction
  /** The error of a refused write. The run fails with it even if its function has caught it. */
  refusal: Error | undefined
  /** The name of the first write through `db` that was not refused. */
  passedWrite: string | undefined
  private limits: object | undefined

  constructor(runs: ProgramRuns, open: OpenRun, txn: StoreTransaction) {
    this.runs = runs
    this.open = open
    this.txn = txn
  }

  snapshotOf(store: Store): KvSnapshot {
    const { open, txn } = this
    const snapshot = store.snapshot(recording(open.laterReads))
    const { isolation } = open
    if (isolation !== "serializable") return snapshot
    // The commit must come before the expiry of each row that was read (store/expiries.ts). A read can outlast the run.
    this.limits ??= { isolation, limitCommit: (limit: CommitLimit) => open.isOpen && txn.limitCommit(limit) }
    return Object.assign(snapshot, { isolation, inner: this.limits })
  }
}

/** A call on `db` that a run has made. */
export class CallInRun {
  private readonly run: ProgramRun
  private readonly name: string
  private answer: PromiseWithResolvers<boolean> | undefined
  private isWrite = false
  private refusal: Error | undefined

  constructor(run: ProgramRun, name: string) {
    this.run = run
    this.name = name
  }

  /** Resolves with whether the function awaits this call. The first use must come before the method returns. */
  isAwaited(): Promise<boolean> {
    this.answer ??= Promise.withResolvers()
    return this.answer.promise
  }

  /** Returns a function that calls `start` outside the run, or rejects if the function awaits this call. */
  asWrite<Given, A>(start: (given: Given) => Promise<A>): (given: Given) => Promise<A> {
    this.isWrite = true
    const answer = this.isAwaited()
    return async (given) => {
      this.onWrite(await answer)
      return outside(() => start(given))
    }
  }

  /** Gives the run its timestamp, which must not be later than that of a nested transaction. */
  async beforeInner(): Promise<void> {
    const { open, txn } = this.run
    if (open.isOpen && open.startTs === undefined) await txn.timestamp()
  }

  /** Must be called when the function of a nested transaction has returned. Rejects if that may not commit. */
  async afterInner(inner: ProgramRun): Promise<void> {
    if (inner.txn.writtenKeyCount > 0) this.onWrite(await this.isAwaited())
    else this.run.open.addReadsOf(inner.open)
  }

  /** Must be called when a nested transaction has failed. The function can catch an error that tells what it has read. */
  afterFailedInner(inner: ProgramRun): void {
    if (inner.txn.writtenKeyCount > 0) return
    inner.open.keepLaterReads()
    this.run.open.addReadsOf(inner.open)
  }

  /** Returns what the program gets in place of the method's `result`. */
  resultFor(result: unknown): unknown {
    return this.answer === undefined ? result : this.traced(result, this.answer.resolve)
  }

  private async traced(result: unknown, resolve: (isAwaited: boolean) => void): Promise<unknown> {
    for (let i = 0; i < microtasksBeforeTrace; i++) await undefined
    const isAwaited = isAwaitedByRun()
    resolve(isAwaited)
    if (this.isWrite) {
      // Fail at once, because the write may be queued behind one that waits for the run. It rejects with the same error.
      if (isAwaited) void Promise.allSettled([result])
      this.onWrite(isAwaited)
    }
    return await result
  }

  private onWrite(isAwaited: boolean): void {
    if (!isAwaited) {
      this.run.passedWrite ??= this.name
      return
    }
    this.refusal ??= errorIn(
      "transaction",
      `its function awaits ${this.name}, which writes through db. That write would not be rolled back, and would be repeated in each run, so it was refused. Write through tx, or wrap the call in db.outside`
    )
    this.run.refusal ??= this.refusal
    throw this.refusal
  }
}

export class ProgramRuns {
  private readonly onEvent: OnEvent
  /** The call whose method is running synchronously. */
  private starting: { readonly run: ProgramRun; readonly call: CallInRun } | undefined

  constructor(onEvent: OnEvent) {
    this.onEvent = onEvent
  }

  /** Must be called at the start of each run. Returns undefined in a browser, which has no async context. */
  enter(txn: StoreTransaction): ProgramRun | undefined {
    const open = callingTransaction()
    if (open === undefined) return undefined
    const run = new ProgramRun(this, open, txn)
    open.owner = run
    return run
  }

  /** Reports a write through `db` that stays although the run has not committed. */
  onLost({ passedWrite: call }: ProgramRun, outcome: "repeated" | "failed"): void {
    if (call === undefined) return
    const effect = outcome === "repeated" ? "runs again, and may repeat that write" : "has failed, but that write stays"
    const message = `the function of a transaction has written through db, with ${call}. The transaction ${effect}. Write through tx, or wrap the call in db.outside`
    this.onEvent({ type: "write-outside-transaction", call, outcome, message })
  }

  /** The run that has made the current call, if it is one of this database. */
  get calling(): ProgramRun | undefined {
    const run = callingRun()?.owner
    return run instanceof ProgramRun && run.runs === this ? run : undefined
  }

  /** The current call, if a run has made it. It is available only until its method returns. */
  get startingCall(): CallInRun | undefined {
    const { starting } = this
    // The method can run a schema, which can call `outside`.
    return starting !== undefined && starting.run === this.calling ? starting.call : undefined
  }

  /** Runs a method of `db` for `run`. `name` is the name of the call in errors and events. */
  callIn(run: ProgramRun, name: string, method: () => unknown): unknown {
    const [before, call] = [this.starting, new CallInRun(run, name)]
    this.starting = { run, call }
    try {
      return call.resultFor(method())
    } finally {
      this.starting = before
    }
  }
}

/** The write queue of a database. Every write but `load` enters it before its method returns. */
export class ProgramWrites extends WriteQueue {
  private readonly runs: ProgramRuns

  constructor(runs: ProgramRuns, ...others: ConstructorParameters<typeof WriteQueue>) {
    super(...others)
    this.runs = runs
  }

  override run<A>(space: Space, claim: Claim, start: Start<A>, waitMsMax?: number): Promise<A> {
    return super.run(space, claim, this.runs.startingCall?.asWrite(start) ?? start, waitMsMax)
  }

  override track<A>(kind: "transactions" | "writes", call: () => Promise<A>): Promise<A> {
    const checked = kind === "writes" ? this.runs.startingCall?.asWrite<void, A>(call) : undefined
    return super.track(kind, checked ?? call)
  }
}
