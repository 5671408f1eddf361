/** The layer of an engine that is not built in. Whatever its code throws while it opens becomes an EngineError. */
import {
  checkDirectoryMarker,
  type DataEngineFactory,
  Engine,
  EngineError,
  type EngineFactory,
  errorForEngine,
  type RaftLog,
  reportFailedSync,
  type StoreFiles,
  type Syncing
} from "@reefkv/engine"
import { Context, Effect, Layer, Predicate, type Scope } from "effect"

export type CustomFactory = EngineFactory | DataEngineFactory

export const messageOf = (cause: unknown): string =>
  String(Predicate.hasProperty(cause, "message") ? cause.message : cause)

export const asEngineErrors =
  (kind: string, directory: string) =>
  <A, R>(opening: Effect.Effect<A, unknown, R>): Effect.Effect<A, EngineError, R> =>
    Effect.mapError(Effect.catchDefect(opening, Effect.fail), (cause) => {
      if (cause instanceof EngineError) return errorForEngine(cause, kind)
      const message = `the engine ${kind} cannot be opened: ${messageOf(cause)}`
      return new EngineError({ reason: "io", message, path: directory || undefined, cause })
    })

/** True for the engines of `defineEngine`. */
const isSyncing = (engine: object): engine is Syncing => "syncFailure" in engine

/** Opens a custom engine. The layer `raftLog` is used only if the factory has no Raft log of its own. */
export const openCustom = <Log extends RaftLog>(
  factory: CustomFactory,
  files: StoreFiles,
  raftLog: Layer.Layer<Log, EngineError>
): Effect.Effect<Context.Context<Engine | Log>, EngineError, Scope.Scope> => {
  if ("layer" in factory) return Layer.build(factory.layer(files))
  const open = reportFailedSync(factory.openEngine(files), (engine) => (isSyncing(engine) ? [engine] : []))
  return Effect.flatMap(open, (engine) => Effect.map(Layer.build(raftLog), Context.add(Engine, engine)))
}

/**
 * Wraps a custom engine that is not durable. The wrapper refuses a directory that another engine has written, because
 * an empty store there would look as if all data were lost.
 */
export const inMemory = (factory: CustomFactory, raftLog: () => Layer.Layer<RaftLog, EngineError>): EngineFactory => ({
  kind: factory.kind,
  durable: false,
  layer: (files) =>
    Effect.suspend(() => {
      checkDirectoryMarker(files.directory, factory.kind)
      return openCustom(factory, files, raftLog())
    }).pipe(asEngineErrors(factory.kind, files.directory), Layer.effectContext)
})
