/** The two ways to call a transaction: with a body that returns an Effect, and with one that returns a promise. */
import { Cause, Effect, Exit } from "effect"
import { countOf, isolationOf, signalOf, timeoutOf } from "../../contract/arguments.ts"
import type { TransactionOptions } from "../../contract/options.ts"
import { isOwnTransaction } from "../../contract/ownTransaction.ts"
import { OpenTransaction } from "../attempt/OpenTransaction.ts"
import { CallingTransaction, callingTransaction, runAsyncBody, runEffectBody, unwrapped } from "../attempt/runBody.ts"
import type { Transactions } from "../attempt/Transaction.ts"
import type { TxnParts } from "../attempt/TxnParts.ts"
import type { Call } from "../call/Call.ts"
import { Contention } from "../call/Contention.ts"
import { Nesting } from "../call/Nesting.ts"
import { TimeLimit } from "../call/TimeLimit.ts"
import { type FastPathResult, type NotSent, notSent, tryFastPath } from "../commit/fastPath.ts"
import type { FirstRound } from "../commit/PrewriteRound.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import { runAttempts } from "./runAttempts.ts"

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

  /** Runs the first attempt without a fiber, and starts one only if the fast path does not commit it. */
  const transactionAsync: Transactions["transactionAsync"] = async (body, options) => {
    runner.check()
    const call = callOf(options, callingTransaction())
    const { nesting } = call
    const txn = new OpenTransaction(parts, clearLocks, call)
    const exit = await runAsyncBody(txn, body, !isOwnTransaction(options))
    let fastPath: FirstRound | NotSent = notSent
    if (Exit.isSuccess(exit) && txn.conflict === undefined && nesting.checkCommit(txn.writes) === undefined) {
      const result = await new Promise<FastPathResult>((resolve) => tryFastPath(txn, resolve))
      if (result.type === "Committed") {
        txn.turn?.onAttemptEnded({ hasWritten: txn.writtenKeyCount > 0 })
        nesting.onCommitted(txn.writes)
        nesting.end()
        return exit.value
      }
      fastPath = result
    }
    // Give each retry its own async context, because a fiber runs in the context of whichever call resumed it.
    const inFiber = (next: OpenTransaction) => Effect.flatten(Effect.promise(() => runAsyncBody(next, body, true)))
    const rest = await Effect.runPromiseExit(
      Effect.uninterruptibleMask((restore) =>
        runAttempts(parts, clearLocks, call, restore, inFiber, { txn, exit, fastPath })
      ),
      routing.runOptions
    )
    if (Exit.isSuccess(rest)) return rest.value
    throw unwrapped(Cause.squash(rest.cause))
  }

  return {
    transactionAsync,
    transaction: (body, options) =>
      Effect.uninterruptibleMask((restore) =>
        Effect.flatMap(
          CallingTransaction.use((outer) => runner.started(() => Effect.succeed(callOf(options, outer)))),
          (call) => runAttempts(parts, clearLocks, call, restore, (txn) => runEffectBody(txn, body))
        )
      )
  }
}
