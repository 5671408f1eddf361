/** The table of built-in engines. Each engine is imported on first use, so an in-memory store does not need SQLite. */

import { KvError } from "@reefkv/client"
import type { EngineKind } from "@reefkv/engine"
import { type EngineFactory, runtimeProblem } from "@reefkv/engine"
import { Context, Effect } from "effect"

/**
 * The memory engine's module, if it is already loaded. The simulator provides it, because a simulated run cannot wait
 * for an import.
 */
export const LoadedMemoryEngine = Context.Reference<typeof import("@reefkv/engine-memory") | undefined>(
  "@reefkv/embedded/LoadedMemoryEngine",
  { defaultValue: () => undefined }
)

export const load = <A>(module: () => Promise<A>): Effect.Effect<A, KvError> =>
  Effect.tryPromise({
    try: module,
    catch: (cause) => {
      const isAbsent = /better-sqlite3/.test(String(cause)) && /cannot find|not found/i.test(String(cause))
      const message = isAbsent
        ? "a store with a directory needs the package better-sqlite3: npm install better-sqlite3@13"
        : `the engine cannot be loaded: ${String(cause)}`
      return new KvError({ reason: "unavailable", message, cause })
    }
  })

/**
 * Like `load`, for a module that imports the native SQLite library. Fails with an explanation if this runtime is not
 * supported.
 */
export const loadNative = <A>(module: () => Promise<A>): Effect.Effect<A, KvError> =>
  Effect.suspend(() => {
    const message = runtimeProblem()
    return message === undefined ? load(module) : Effect.fail(new KvError({ reason: "unavailable", message }))
  })

export const builtIn = {
  sqlite: loadNative(() => import("@reefkv/engine-sqlite/embedded")),
  rocksdb: loadNative(() => import("@reefkv/engine-rocksdb")),
  memory: Effect.gen(function* () {
    return (yield* LoadedMemoryEngine) ?? (yield* load(() => import("@reefkv/engine-memory")))
  })
} satisfies Record<EngineKind, Effect.Effect<{ readonly engineFactory: EngineFactory }, KvError>>
