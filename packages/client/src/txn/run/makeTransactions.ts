/**
 * The two ways to call a transaction: with a body that returns an Effect, and with one that returns a promise. Both are
 * adapters of Attempts.ts, which has the rules.
 */
import { Cause, Effect, Exit } from "effect"
import { countOf, isolationOf, signalOf, timeoutOf } from "../../contract/arguments.ts"
import type { KvError } from "../../contract/KvError.ts"
import type { TransactionOptions } from "../../contract/options.ts"
import { isOwnTransaction } from "../../contract/ownTransaction.ts"
import type { OpenTransaction } from "../attempt/OpenTransaction.ts"
import {
  CallingTransaction,
  callingTransaction,
  runAsyncBody,
  runEffectBody,
  type Thrown,
  unwrapped
} from "../attempt/runBody.ts"
import type { Transaction, Transactions } from "../attempt/Transaction.ts"
import type { TxnParts } from "../attempt/TxnParts.ts"
import type { Call } from "../call/Call.ts"
import { Contention } from "../call/Contention.ts"
import { Nesting } from "../call/Nesting.ts"
import { TimeLimit } from "../call/TimeLimit.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import { Attempts, type Caller, isExit, type Rest } from "./Attempts.ts"

export const makeTransactions = (parts: TxnParts, clearLocks: ClearLocks): Transactions => {
  const { routing } = parts
  const { runner, settings } = routing

  const callOf = (options: TransactionOptions | undefined, outer: OpenTransaction | undefined): Call => ({
    time: new TimeLimit(
      runner.nowMs(),
      timeoutOf(options, settings.timeoutMs),
      routing.hasDefaultTimeout && options?.timeoutMs === undefined
    ),
    // An outer transaction of another client is ignored, because the same key there may belong to another database.
    nesting: new Nesting(outer?.isOpen === true && outer.parts === parts ? outer : undefined),
    contention: new Contention(),
    attemptsMax: countOf("attempts", options?.attempts ?? Number.MAX_SAFE_INTEGER, 1),
    isOwn: isOwnTransaction(options),
    isolation: isOwnTransaction(options)
      ? "snapshot"
      : (isolationOf(options?.isolation) ?? settings.isolation ?? "serializable"),
    signal: signalOf("transaction", options?.signal)
  })

  const transactionAsync = async <A>(
    body: (txn: Transaction) => A | Promise<A>,
    options?: TransactionOptions
  ): Promise<A> => {
    runner.check()
    const attempts = new Attempts(parts, clearLocks, callOf(options, callingTransaction()), promiseCaller(body))
    // The `await` returns to the caller's async context, which the fiber then keeps for all reruns.
    const rest = await new Promise<Rest<A, Thrown, never>>((resolve) => attempts.start(resolve))
    const exit = isExit(rest) ? rest : await Effect.runPromiseExit(Effect.uninterruptible(rest), routing.runOptions)
    if (Exit.isSuccess(exit)) return exit.value
    throw unwrapped(Cause.squash(exit.cause))
  }

  const transaction = <A, E, R>(
    body: (txn: Transaction) => Effect.Effect<A, E, R>,
    options?: TransactionOptions
  ): Rest<A, E, R> =>
    Effect.uninterruptibleMask((restore) =>
      Effect.flatMap(
        CallingTransaction.use((outer) => runner.started(() => Effect.succeed(callOf(options, outer)))),
        (call) => {
          const attempts = new Attempts(parts, clearLocks, call, effectCaller(body, restore))
          return Effect.callback<A, E | KvError, R>((resume) => attempts.start(resume))
        }
      )
    )

  return { transaction, transactionAsync }
}

const promiseCaller = <A>(body: (txn: Transaction) => A | Promise<A>): Caller<A, Thrown, never> => ({
  runBody: (txn, resume, onEnded) => {
    // See ownTransaction.ts.
    const hasContext = txn.call.isOwn !== true || txn.call.contention.attempts > 1
    runAsyncBody(txn, body, hasContext).then((exit) => onEnded(exit, resume))
  },
  interruptible: Effect.interruptible
})

const effectCaller = <A, E, R>(
  body: (txn: Transaction) => Effect.Effect<A, E, R>,
  restore: <B, F, S>(effect: Effect.Effect<B, F, S>) => Effect.Effect<B, F, S>
): Caller<A, E, R> => ({
  runBody: (txn, resume, onEnded) =>
    resume(
      Effect.flatMap(Effect.exit(restore(runEffectBody(txn, body))), (exit) =>
        Effect.callback<A, E | KvError, R>((goOn) => onEnded(exit, goOn))
      )
    ),
  interruptible: restore
})
