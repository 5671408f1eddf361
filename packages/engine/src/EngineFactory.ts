/**
 * The two kinds of engine factory that the configuration can select. An engine's module exports one of them as
 * `engineFactory`, or as its default export. The store marks and locks the data directory, and gives the engine its own
 * folder inside it.
 */
import type { Effect, Layer, Scope } from "effect"
import type { Engine, EngineService } from "./Engine.ts"
import type { EngineError } from "./EngineError.ts"
import type { Peek } from "./Peek.ts"
import type { RaftLog } from "./RaftLog.ts"

/** An engine with its own Raft log. */
export interface EngineFactory {
  /** The engine's name in the marker file of a data directory: up to 64 letters, digits, `-` and `_`. */
  readonly kind: string
  /**
   * False if all data is lost when the process ends. Such a store must start again with a new store id, since its votes are
   * lost.
   */
  readonly durable: boolean
  /** Opens engine and raft log of one store in a directory, which is created if absent. The layer's scope closes both. */
  readonly layer: (options: StoreFiles) => Layer.Layer<Engine | RaftLog, EngineError>
  /**
   * Inspects a directory without changing it, and fails if `layer` would refuse it. The directory stays locked until
   * the scope closes. An engine without files needs no `peek`.
   */
  readonly peek?: (directory: string) => Effect.Effect<Peek, EngineError, Scope.Scope>
}

/**
 * An engine for the data alone. The store keeps the Raft log in SQLite, or in memory if the engine is not durable.
 */
export interface DataEngineFactory extends Pick<EngineFactory, "kind" | "durable"> {
  /**
   * Opens the engine, which is closed with the scope. A durable engine gets an existing directory for its exclusive
   * use; an engine that is not durable must ignore the directory. A starting store may first open and close the engine
   * once, to check which store the data belongs to.
   */
  readonly openEngine: (files: StoreFiles) => Effect.Effect<EngineService, EngineError, Scope.Scope>
}

export interface StoreFiles {
  readonly directory: string
  /**
   * The memory for all caches and memtables of this store together, `[storage] cache-size`. The engine decides how to
   * divide it, and has its own default. Several stores in one process share the memory that the process may use.
   */
  readonly cacheBytes?: number
}
