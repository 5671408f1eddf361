/** Opens the files of a stopped store, for the commands with `--data-dir`. */

import { readStoredStore, type StoredStore } from "@reefkv/core"
import { Engine, EngineError, type EngineService, RaftLog, type RaftLogService } from "@reefkv/engine"
import { layerStoppedStore, textFlag } from "@reefkv/node"
import { Effect, Predicate } from "effect"
import { Flag } from "effect/cli"
import { CtlError } from "../CtlError.ts"

export const dataDir = textFlag("data-dir").pipe(
  Flag.withDescription("Read the files of a stopped store in this directory. This needs no cluster"),
  Flag.optional
)

interface StoppedStore extends StoredStore {
  readonly engine: EngineService
  readonly raftLog: RaftLogService
}

/** Opens the files, calls `read`, and closes them. */
export const readStopped = <A>(directory: string, read: (store: StoppedStore) => A): Effect.Effect<A, CtlError> =>
  withStopped(directory, (store) => Effect.try({ try: () => read(store), catch: (error) => error }))

/** Opens the files, runs `use`, and closes them. */
export const withStopped = <A>(
  directory: string,
  use: (store: StoppedStore) => Effect.Effect<A, unknown>
): Effect.Effect<A, CtlError> =>
  Effect.gen(function* () {
    const engine = yield* Engine
    const raftLog = yield* RaftLog
    const stored = yield* Effect.try({ try: () => readStoredStore(engine, raftLog), catch: (error) => error })
    if (stored === undefined)
      return yield* new CtlError({ message: `${directory}: this directory has no data of a store` })
    return yield* use({ ...stored, engine, raftLog })
  }).pipe(
    Effect.provide(layerStoppedStore(directory)),
    Effect.mapError((error) =>
      error instanceof CtlError ? error : new CtlError({ message: problem(directory, error) })
    )
  )

const problem = (directory: string, error: unknown): string => {
  if (error instanceof EngineError) return `${error.path ?? directory}: ${error.message}`
  return Predicate.hasProperty(error, "message") ? String(error.message) : String(error)
}
