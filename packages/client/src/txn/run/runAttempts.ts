/**
 * Runs transactions: the body (runBody.ts), then the commit, and both again after a conflict.
 *
 *   body ─▶ commit ─▶ done
 *    ▲  └─────┴─▶ conflict ─▶ remove the locks, wait for the rerun lock (Reruns.ts) ──────┐
 *    └────────────────────────────────────────────────────────────────────────────────────┘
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
import { type NotSent, tryFastPath } from "../commit/fastPath.ts"
import { committed, conflict, type Outcome } from "../commit/Outcome.ts"
import type { FirstRound } from "../commit/PrewriteRound.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import { Reruns } from "../retries/Reruns.ts"

/** An attempt whose body has ended, and which the fast path has not committed. */
interface EndedAttempt<A, E> {
  readonly txn: OpenTransaction
  readonly exit: Exit.Exit<A, E>
  readonly fastPath: FirstRound | NotSent
}

/** Runs attempts until one commits or fails. It must not be interrupted, except inside `restore`. */
export const runAttempts = <A, E, R>(
  parts: TxnParts,
  clearLocks: ClearLocks,
  call: Call,
  restore: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>,
  runBody: (txn: OpenTransaction) => Effect.Effect<A, E, R>,
  /** The first attempt, if the caller has already run its body. */
  first?: EndedAttempt<A, E>
): Effect.Effect<A, E | KvError, R> => {
  const { attemptsMax, contention, nesting, time } = call
  let reruns: Reruns | undefined
  let hasWritten = false
  const all = Effect.gen(function* () {
    for (let ended = first; ; ended = undefined) {
      const txn = ended?.txn ?? new OpenTransaction(parts, clearLocks, call, reruns?.rerunLock, reruns?.sharedLock)
      const exit = ended?.exit ?? (yield* Effect.exit(restore(runBody(txn))))
      if (Exit.isFailure(exit)) txn.turn?.onAttemptEnded({ hasWritten: false })
      const outcome = yield* endAttempt(txn, exit, ended?.fastPath)
      if (outcome.type === "Committed") {
        hasWritten = txn.writtenKeyCount > 0
        txn.turn?.onAttemptEnded({ hasWritten })
        txn.rerunLock?.onCommitted(txn.writes)
        nesting.onCommitted(txn.writes)
        return yield* exit
      }
      txn.turn?.onAttemptEnded({ hasWritten: false })
      if (outcome.type !== "Conflict") return yield* outcome.error
      if (txn.isPresuming || txn.turn?.retriesAtOnce === true) continue
      reruns ??= new Reruns(parts, clearLocks, call)
      reruns.onLost(txn, outcome.error)
      if (contention.attempts === attemptsMax) return yield* contention.named(outcome.error)
      yield* restore(reruns.next(txn, outcome.error))
    }
  })
  const explain = <Other>(error: Other | KvError): Other | KvError => {
    const cause = unwrapped(error)
    const explained =
      cause instanceof KvError ? contention.explained(cause, parts.routing.runner.nowMs() - time.startMs) : undefined
    return explained === undefined || explained === cause ? error : explained
  }
  return Effect.ensuring(
    Effect.mapError(all, explain<E>),
    Effect.sync(() => {
      reruns?.onCallEnded({ hasWritten })
      nesting.end()
    })
  )
}

/**
 * Commits an attempt whose body has ended, or removes its locks. `fastPath` is undefined if it is still to be tried.
 */
const endAttempt = <E>(
  txn: OpenTransaction,
  exit: Exit.Exit<unknown, E>,
  fastPath: FirstRound | NotSent | undefined
): Effect.Effect<Outcome, E | KvError> => {
  txn.end()
  if (txn.abandoned !== undefined) return Effect.fail(txn.abandoned)
  if (txn.conflict !== undefined) return thenUnlock(txn, Effect.succeed(conflict(txn.conflict)))
  if (Exit.isFailure(exit)) {
    // An error that is based on an inconsistent view is not reported. The transaction runs again instead.
    const stale = txn.holdsLocks && isOwnFailure(exit.cause) ? txn.holding(staleViewOfFailure(txn)) : Effect.undefined
    return Effect.flatMap(thenUnlock(txn, stale), (found) =>
      found === undefined ? Effect.failCause(exit.cause) : Effect.succeed(found)
    )
  }
  const isPrewriteSent = fastPath !== undefined && fastPath.type !== "NotSent"
  const mistake = isPrewriteSent ? undefined : txn.nesting.checkCommit(txn.writes)
  if (mistake !== undefined) return thenUnlock(txn, Effect.fail(mistake))
  if (fastPath !== undefined) return commit(txn, fastPath)
  return Effect.callback((resume) =>
    tryFastPath(txn, (result) => resume(result.type === "Committed" ? isCommitted : commit(txn, result)))
  )
}

const isCommitted = Effect.succeed(committed)

/**
 * Returns true if the body failed with an error of its own, which may be based on what it read. An interruption or a
 * failed request does not count.
 */
const isOwnFailure = (cause: Cause.Cause<unknown>): boolean =>
  !Cause.hasInterrupts(cause) && !(unwrapped(Cause.squash(cause)) instanceof KvError)
