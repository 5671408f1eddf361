/** Temporary directories for tests, deleted with their scope. In memory if possible, since no test measures the disk. */
import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Exit, Scope } from "effect"

const base = existsSync("/dev/shm") ? "/dev/shm" : tmpdir()

export const temporaryDirectory: Effect.Effect<string, never, Scope.Scope> = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(base, "reefkv-sqlite-"))),
  (directory) => Effect.sync(() => rmSync(directory, { recursive: true, force: true }))
)

export const newPath: Effect.Effect<string, never, Scope.Scope> = Effect.map(temporaryDirectory, (directory) =>
  join(directory, "store")
)

/** Opens a store, engine or log, and gives it a `close` that also releases its directory. */
export const closable = <A, E>(open: Effect.Effect<A, E, Scope.Scope>) =>
  Effect.gen(function* () {
    const scope = yield* Scope.fork(yield* Effect.scope)
    return { ...(yield* Scope.provide(open, scope)), close: Scope.close(scope, Exit.void) }
  })
