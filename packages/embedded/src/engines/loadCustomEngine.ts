/**
 * Imports and validates an engine that is not built in. The engine may use its own copy of this package, so it is
 * validated by its shape instead of `instanceof`.
 */

import { invalidArgument, KvError } from "@reefkv/client"
import type { EngineFactory, StoreFiles } from "@reefkv/engine"
import { engineKinds, findEngine, isDefinedEngine, isEngineKind, openPlainEngine } from "@reefkv/engine"
import { Effect, Predicate } from "effect"
import { builtIn, loadNative } from "./builtIn.ts"
import { type CustomFactory, inMemory, messageOf } from "./customLayer.ts"

const fieldOf = (value: unknown, name: string): unknown =>
  Predicate.hasProperty(value, name) ? value[name] : undefined

const importFactory = Effect.fnUntraced(function* (name: string): Effect.fn.Return<unknown, KvError> {
  const found = yield* Effect.try({
    try: () => findEngine(name),
    catch: (cause) =>
      invalidArgument(
        `unknown engine ${JSON.stringify(name)}: it is none of ${engineKinds.join(", ")}, and ${messageOf(cause)}`
      )
  })
  if (isEngineKind(found)) return (yield* builtIn[found]).engineFactory
  const url = process.getBuiltinModule("node:url").pathToFileURL(found).href
  const module: unknown = yield* Effect.tryPromise({
    try: () => import(url),
    catch: (cause) =>
      new KvError({
        reason: "invalid-argument",
        message: `the engine ${found} cannot be loaded: ${messageOf(cause)}`,
        cause
      })
  })
  // CommonJS has all its exports in `default`.
  const main = fieldOf(module, "default")
  const factory = fieldOf(module, "engineFactory") ?? fieldOf(main, "engineFactory") ?? fieldOf(main, "default") ?? main
  return factory ?? (yield* invalidArgument(`${name} is not an engine: it exports neither engineFactory nor a default`))
})

const problemOf = (factory: unknown): string | undefined => {
  const has = (name: string) => typeof fieldOf(factory, name) === "function"
  const kind = fieldOf(factory, "kind")
  if (!has("openEngine") && !has("layer")) return "expected a factory, as defineEngine of reefkv/engine returns it"
  if (typeof kind !== "string" || !/^[\w-]{1,64}$/.test(kind)) return "its kind must be 1 to 64 letters, digits, - or _"
  return typeof fieldOf(factory, "durable") === "boolean" ? undefined : "its field durable must be true or false"
}

const isFactory = (value: unknown): value is CustomFactory => problemOf(value) === undefined

export const loadCustomEngine = Effect.fnUntraced(function* (
  choice: unknown
): Effect.fn.Return<EngineFactory, KvError> {
  const given = typeof choice === "string" ? yield* importFactory(choice) : choice
  const factory: unknown = isDefinedEngine(given)
    ? { ...given, openEngine: (files: StoreFiles) => openPlainEngine(given, files) }
    : given
  const name = typeof choice === "string" ? choice : "the engine option"
  if (!isFactory(factory)) return yield* invalidArgument(`${name} is not an engine: ${problemOf(factory)}`)
  const { kind } = factory
  if (isEngineKind(kind)) {
    const { engineFactory } = yield* builtIn[kind]
    if (factory === engineFactory) return engineFactory
    return yield* invalidArgument(`${name} has the kind "${kind}" of a built-in engine; give it a kind of its own`)
  }
  if (!factory.durable) return inMemory(factory, (yield* builtIn.memory).MemoryRaftLog.layer)
  return (yield* loadNative(() => import("./customDirectory.ts"))).inDirectory(factory)
})
