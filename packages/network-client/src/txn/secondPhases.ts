/**
 * Work that follows the result of a transaction: the commit or the rollback of its other keys. Locks that stay make the next reader
 * wait, so the work delays both `close` and the end of a program that never calls it.
 */
import { Context, Effect, FiberSet, type Scope } from "effect"

/** The longest such delay. By then the locks of most transactions have expired, and no reader waits for them. */
const secondPhaseMsMax = 3_000

/** Keeps the process alive until the result is called, for at most `ms`. Only a client whose connections do not do so has it. */
export const KeepProcess = Context.Reference<((ms: number) => () => void) | undefined>("reefkv/KeepProcess", {
  defaultValue: () => undefined
})

/** Returns `TxnParts.finish`. The connections must close after the scope. */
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
