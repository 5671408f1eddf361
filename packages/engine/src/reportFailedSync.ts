import { Effect, Exit, type Scope } from "effect"
import type { EngineError } from "./EngineError.ts"

export interface Syncing {
  /** A sync that has failed since the open, in the background or in the close too. */
  readonly syncFailure: () => EngineError | undefined
}

/**
 * Makes the close of the scope fail if a sync of one of the parts has failed. That happens after their files are closed and their locks
 * released. A finalizer has no typed errors, so the EngineError is a defect. A scope that ends with an error keeps that error.
 */
export const reportFailedSync = <A, E>(
  open: Effect.Effect<A, E, Scope.Scope>,
  partsOf: (opened: A) => ReadonlyArray<Syncing>
): Effect.Effect<A, E, Scope.Scope> =>
  Effect.gen(function* () {
    let parts: ReadonlyArray<Syncing> = []
    yield* Effect.addFinalizer((exit) => {
      const [failure] = parts.flatMap((part) => part.syncFailure() ?? [])
      return failure === undefined || Exit.hasFails(exit) ? Effect.void : Effect.die(failure)
    })
    const opened = yield* open
    parts = partsOf(opened)
    return opened
  })
