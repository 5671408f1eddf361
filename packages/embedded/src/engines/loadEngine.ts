/**
 * Resolves the choice of an engine to its factory, for every program that starts a store. Loading a module runs its
 * code, so the choice must come from local configuration. The `kind` in a directory's marker is only compared with that
 * choice, and never imported.
 */

import { KvError } from "@reefkv/client"
import { EngineError, type EngineFactory, isEngineKind, readDirectoryMarker } from "@reefkv/engine"
import { Effect } from "effect"
import { builtIn, load } from "./builtIn.ts"

/**
 * An engine: the name of a built-in engine, the path or package name of a module that exports a factory, or a factory
 * itself.
 */
export type EngineChoice = "sqlite" | "rocksdb" | "memory" | (string & {}) | Pick<EngineFactory, "kind" | "durable">

export const loadEngine = Effect.fnUntraced(function* (choice: EngineChoice): Effect.fn.Return<EngineFactory, KvError> {
  if (isEngineKind(choice)) return (yield* builtIn[choice]).engineFactory
  const { loadCustomEngine } = yield* load(() => import("./loadCustomEngine.ts"))
  return yield* loadCustomEngine(choice)
})

/** The environment variable for the setting `storage.engine`. */
const engineVariable = "REEFKV_STORAGE_ENGINE"

/**
 * Returns the engine that has written a store's directory, or undefined if it has no marker. Used by tools, which have
 * no configuration. A custom engine must be named in the environment variable.
 */
export const engineOfDirectory = Effect.fnUntraced(function* (
  directory: string
): Effect.fn.Return<string | undefined, KvError> {
  const refused = (why: string) => new KvError({ reason: "refused", message: `${directory}: ${why}` })
  const kind = yield* Effect.try({
    try: () => readDirectoryMarker(directory),
    catch: (cause) => refused(cause instanceof EngineError ? cause.message : String(cause))
  })
  if (kind === undefined || isEngineKind(kind)) return kind
  const advice = `set ${engineVariable} to the path or package of its module`
  return (
    process.env[engineVariable] || (yield* refused(`written by the engine ${kind}, which is not known here; ${advice}`))
  )
})
