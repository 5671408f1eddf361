import { Effect, Exit, type Scope } from "effect"
import type { EngineError } from "./EngineError.ts"

export interface Syncing {
  /**
   * Returns the error of a sync that has failed since the files were opened, including syncs in the background and
   * during the close.
   */
  readonly syncFailure: () => EngineError | undefined
}

/**
 * Runs `open`, and makes closing the scope fail if a sync has failed in one of the opened parts, such as the engine or
 * the Raft log. The failure is raised after the parts have closed their files and released their locks. It is a defect,
 * because a finalizer has no typed errors. A scope that already ends with an error keeps that error.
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
