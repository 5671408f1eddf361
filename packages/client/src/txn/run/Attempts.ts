/**
 * The driver of one call of `transaction`: it runs the body (runBody.ts), then the commit, and both again after a
 * conflict.
 *
 *   body ─▶ fast path ─▶ commit.ts ─▶ done
 *    ▲  └─────────────────┴─▶ conflict ─▶ remove the locks, wait for the rerun lock (Reruns.ts) ──┐
 *    └────────────────────────────────────────────────────────────────────────────────────────────┘
 *
 * An attempt runs on callbacks up to the end of the fast path, so most calls need no fiber. Any further step is handed
 * to the caller as an Effect. The next attempt starts from that Effect, so reruns do not deepen the stack, and they run
 * with the caller's services and async context.
 */
import { Cause, Effect, Exit } from "effect"
import { KvError } from "../../contract/KvError.ts"
import { OpenTransaction } from "../attempt/OpenTransaction.ts"
import { unwrapped } from "../attempt/runBody.ts"
import type { TxnParts } from "../attempt/TxnParts.ts"
import type { Call } from "../call/Call.ts"
import { thenUnlock } from "../commit/beforePrewrite.ts"
import { commit } from "../commit/commit.ts"
import { staleViewOfFailure } from "../commit/commitConditions.ts"
import { tryFastPath } from "../commit/fastPath.ts"
import { committed, conflict, type Outcome } from "../commit/Outcome.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import { Reruns } from "../retries/Reruns.ts"

/**
 * What remains of a call, which is an Exit if nothing remains to be run. It must run uninterruptibly even if no one can
 * interrupt the caller, or a failed request of a commit would cancel the others.
 */
export type Rest<A, E, R> = Effect.Effect<A, E | KvError, R>
export type Resume<A, E, R> = (rest: Rest<A, E, R>) => void

/** The difference between a caller with promises and one with Effects. */
export interface Caller<A, E, R> {
  /**
   * Runs the body, and then calls `onEnded` once. It passes `resume` on, or the callback that replaces `resume` if it
   * has used that to run the body in the caller's fiber.
   */
  runBody(
    txn: OpenTransaction,
    resume: Resume<A, E, R>,
    onEnded: (exit: Exit.Exit<A, E | KvError>, resume: Resume<A, E, R>) => void
  ): void
  /** Lets an interruption of the caller end the wait between two attempts. */
  interruptible(wait: Effect.Effect<void, KvError>): Effect.Effect<void, KvError>
}

export class Attempts<A, E, R> {
  private readonly parts: TxnParts
  private readonly clearLocks: ClearLocks
  private readonly call: Call
  private readonly caller: Caller<A, E, R>
  private reruns: Reruns | undefined
  private hasWritten = false

  constructor(parts: TxnParts, clearLocks: ClearLocks, call: Call, caller: Caller<A, E, R>) {
    this.parts = parts
    this.clearLocks = clearLocks
    this.call = call
    this.caller = caller
  }

  /** Runs attempts until one commits or fails. Calls `resume` once, and the caller must run what it receives. */
  start(resume: Resume<A, E, R>): void {
    this.begin((rest) =>
      resume(isExit(rest) ? this.end(rest) : Effect.flatMap(Effect.exit(rest), (exit) => this.end(exit)))
    )
  }

  private begin(resume: Resume<A, E, R>): void {
    const { call, clearLocks, parts, reruns } = this
    const txn = new OpenTransaction(parts, clearLocks, call, reruns?.rerunLock, reruns?.sharedLock)
    this.caller.runBody(txn, resume, (exit, goOn) => {
      try {
        this.afterBody(txn, exit, goOn)
      } catch (defect) {
        // No fiber may be there to catch it, and the call would never end.
        goOn(Exit.die(defect))
      }
    })
  }

  private afterBody(txn: OpenTransaction, exit: Exit.Exit<A, E | KvError>, resume: Resume<A, E, R>): void {
    txn.end()
    const slowly = (ending: Effect.Effect<Outcome, E | KvError>): void =>
      resume(Effect.flatMap(Effect.exit(ending), (ended) => this.afterAttempt(txn, exit, ended)))
    const givingUp = endWithoutCommit(txn, exit)
    if (givingUp !== undefined) return void slowly(givingUp)
    tryFastPath(txn, (result) => {
      if (result.type === "Committed") resume(this.afterAttempt(txn, exit, isCommitted))
      else slowly(commit(txn, result))
    })
  }

  private afterAttempt(
    txn: OpenTransaction,
    exit: Exit.Exit<A, E | KvError>,
    ended: Exit.Exit<Outcome, E | KvError>
  ): Rest<A, E, R> {
    this.hasWritten = Exit.isSuccess(ended) && ended.value.type === "Committed" && txn.writtenKeyCount > 0
    const hasLost = Exit.isSuccess(ended) && ended.value.type === "Conflict"
    txn.turn?.onAttemptEnded({ hasLost, hasWritten: this.hasWritten })
    if (Exit.isFailure(ended)) return Exit.failCause(ended.cause)
    const outcome = ended.value
    if (outcome.type === "Conflict") return this.runAgain(txn, outcome.error)
    if (outcome.type !== "Committed") return Exit.fail(outcome.error)
    txn.rerunLock?.onCommitted(txn.writes)
    this.call.nesting.onCommitted(txn.writes)
    return exit
  }

  private runAgain(lost: OpenTransaction, error: KvError): Rest<A, E, R> {
    const { attemptsMax, contention } = this.call
    const next = Effect.callback<A, E | KvError, R>((resume) => this.begin(resume))
    if (lost.isPresuming || lost.retriesAtOnce || lost.turn?.retriesAtOnce === true) return next
    this.reruns ??= new Reruns(this.parts, this.clearLocks, this.call)
    this.reruns.onLost(lost, error)
    if (contention.attempts === attemptsMax) return Exit.fail(contention.named(error))
    return Effect.andThen(this.caller.interruptible(this.reruns.next(lost, error)), next)
  }

  private end(exit: Exit.Exit<A, E | KvError>): Exit.Exit<A, E | KvError> {
    const result = Exit.isSuccess(exit) ? exit : Exit.mapError(exit, (error) => this.explained(error))
    this.reruns?.onCallEnded({ hasWritten: this.hasWritten })
    this.call.nesting.end()
    return result
  }

  /** Names contention as the cause of a timeout, also if the body has passed that timeout on. */
  private explained(error: E | KvError): E | KvError {
    const { contention, time } = this.call
    const cause = unwrapped(error)
    if (!(cause instanceof KvError)) return error
    const explained = contention.explained(cause, this.parts.routing.runner.nowMs() - time.startMs)
    return explained === cause ? error : explained
  }
}

export const isExit = <A, E, R>(rest: Effect.Effect<A, E, R>): rest is Exit.Exit<A, E> => Exit.isExit(rest)

const isCommitted = Exit.succeed(committed)

/** Returns the step that removes the locks of an attempt which must not commit, and otherwise undefined. */
const endWithoutCommit = <E>(
  txn: OpenTransaction,
  exit: Exit.Exit<unknown, E>
): Effect.Effect<Outcome, E | KvError> | undefined => {
  if (txn.abandoned !== undefined) return Effect.fail(txn.abandoned)
  if (txn.conflict !== undefined) return thenUnlock(txn, Effect.succeed(conflict(txn.conflict)))
  if (Exit.isFailure(exit)) {
    // An error that is based on an inconsistent view is not reported. The transaction runs again instead.
    const stale = txn.holdsLocks && isOwnFailure(exit.cause) ? txn.holding(staleViewOfFailure(txn)) : Effect.undefined
    return Effect.flatMap(thenUnlock(txn, stale), (found) =>
      found === undefined ? Effect.failCause(exit.cause) : Effect.succeed(found)
    )
  }
  const mistake = txn.nesting.checkCommit(txn.writes)
  return mistake && thenUnlock(txn, Effect.fail(mistake))
}

/**
 * Returns true if the body failed with an error of its own, which may be based on what it read. An interruption or a
 * failed request does not count.
 */
const isOwnFailure = (cause: Cause.Cause<unknown>): boolean =>
  !Cause.hasInterrupts(cause) && !(unwrapped(Cause.squash(cause)) instanceof KvError)
