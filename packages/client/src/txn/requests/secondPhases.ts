/**
 * Runs the background work that follows a transaction's result: committing or rolling back its secondary keys. Leftover
 * locks make the next reader wait, so both `close` and the exit of a program that never calls `close` wait for this
 * work.
 */
import { Context, Effect, FiberSet, type Scope } from "effect"

/**
 * The longest time that `close` or an exit waits. By then the locks of most transactions have expired, and no longer
 * block readers.
 */
const secondPhaseMsMax = 3_000

/**
 * A function that keeps the process alive for at most `ms`, or until the function that it returns is called. It is only
 * provided for clients whose connections do not keep the process alive.
 */
export const KeepProcess = Context.Reference<((ms: number) => () => void) | undefined>("reefkv/KeepProcess", {
  defaultValue: () => undefined
})

/** Creates `TxnRequests.finish`. The client's connections must stay open until the scope has closed. */
export const makeSecondPhases = Effect.fnUntraced(function* (): Effect.fn.Return<
  (work: Effect.Effect<void>) => void,
  never,
  Scope.Scope
> {
  const keepProcess = yield* KeepProcess
  const unfinished = yield* FiberSet.make<void>()
  const run = yield* FiberSet.runtime(unfinished)()
  yield* Effect.addFinalizer(() => Effect.timeoutOption(FiberSet.awaitEmpty(unfinished), secondPhaseMsMax))
  return (work) => {
    const fiber = run(work)
    if (keepProcess !== undefined) fiber.addObserver(keepProcess(secondPhaseMsMax))
  }
})
