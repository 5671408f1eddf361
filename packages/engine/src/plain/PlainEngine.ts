/**
 * The contract of `reefkv/engine`: one ordered map of bytes, in plain functions. `openPlainEngine` makes an `EngineService` of it.
 * This file imports nothing, so an engine also works with another copy of ReefKV than the one that it imports.
 */

/** The sizes that an engine must store, in bytes. They grow if you raise the size limits in the settings of a store. */
export const engineLimits: { readonly keyBytesMax: number; readonly valueBytesMax: number } = {
  // The column family, a key of 4,096 bytes in memcomparable groups, and a timestamp.
  keyBytesMax: 1 + (4096 / 8 + 1) * 9 + 8,
  // A Raft entry. A lock can be larger than a user's value, because it lists other keys.
  valueBytesMax: 8 * 1024 * 1024
}

/** The keys from `start` up to, but without, `end`. Neither is empty, and `start` is below `end`. They can be longer than any key. */
export interface EngineScan {
  readonly start: Uint8Array
  readonly end: Uint8Array
  /** The same keys, from the last to the first. */
  readonly reverse: boolean
  /** The store takes at most this many entries. A lazy iterator can ignore it. */
  readonly limit: number
}

/** A key is never empty, and a value can be. A range is like that of a scan. */
export type EngineChange =
  | { readonly type: "put"; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: "delete"; readonly key: Uint8Array }
  | { readonly type: "deleteRange"; readonly start: Uint8Array; readonly end: Uint8Array }

/** Reads are synchronous. The store keeps the arrays that they return, so the engine must not change or reuse them. */
export interface EngineReader {
  /** Returns undefined if the key is absent. */
  get(key: Uint8Array): Uint8Array | undefined
  /** The entries in the order of `Buffer.compare`. The store ends the iteration, often early, before it makes another call. */
  scan(range: EngineScan): Iterable<readonly [key: Uint8Array, value: Uint8Array]>
}

/** The state at one moment, without later writes. */
export interface EngineSnapshot extends EngineReader {
  /** Called once, before the engine closes. */
  close?(): void
}

/** An open engine. Any function can throw. After `write` or `sync` has failed, the store only closes snapshots and the engine. */
export interface PlainEngine extends EngineReader {
  /** Must be cheap. Several snapshots stay open while the store writes. */
  snapshot(): EngineSnapshot
  /**
   * Applies the changes in order, and synchronously. The engine may keep their arrays, but must not change them. A crash may lose
   * writes that are not synced: each as a whole, and only with all later ones.
   */
  write(changes: ReadonlyArray<EngineChange>): void
  /** Makes all earlier writes survive a power loss. Reads and writes continue meanwhile, but no other `sync` or `close`. */
  sync(): void | Promise<void>
  /** The last call. The store syncs its writes before it. */
  close(): void | Promise<void>
}

/** What `defineEngine` takes. */
export interface EngineDefinition {
  /** The name with which a data directory is marked: up to 64 letters, digits, `-` and `_`. */
  readonly kind: string
  /** False if the data ends with the process. Such an engine must ignore `directory`. */
  readonly durable: boolean
  /**
   * `directory` exists, is locked, and has only the files of this engine. `cacheBytes` is the memory for its caches, if that is
   * configured. A process can open several directories at once, and a directory again after `close`.
   */
  open(options: { readonly directory: string; readonly cacheBytes?: number }): PlainEngine | Promise<PlainEngine>
}

/** Export it from a module as `engineFactory` or as the default, or give it to `open` as `engine`. */
export interface DefinedEngine {
  readonly kind: string
  readonly durable: boolean
  /** The `open` of the definition. It rejects if the result lacks a function. */
  readonly openPlain: (...options: Parameters<EngineDefinition["open"]>) => Promise<PlainEngine>
}

const functions = ["get", "scan", "snapshot", "write", "sync", "close"] as const

/** Makes a storage engine of an ordered map of bytes. ReefKV adds column families, size estimates, the Raft log and the lock. */
export const defineEngine = (definition: EngineDefinition): DefinedEngine => {
  for (const [name, type] of [
    ["kind", "string"],
    ["durable", "boolean"],
    ["open", "function"]
  ] as const) {
    const found = typeof definition?.[name]
    if (found !== type) throw new TypeError(`defineEngine: ${name} must be a ${type}, got ${found}`)
  }
  return {
    kind: definition.kind,
    durable: definition.durable,
    openPlain: async (options) => {
      const engine = await definition.open(options)
      const missing = functions.filter((name) => typeof engine?.[name] !== "function")
      if (missing.length === 0) return engine
      if (!missing.includes("close")) await engine.close()
      throw new TypeError(`the result of open lacks these functions: ${missing.join(", ")}`)
    }
  }
}

export const isDefinedEngine = (value: unknown): value is DefinedEngine =>
  typeof value === "object" && value !== null && "openPlain" in value && typeof value.openPlain === "function"

/** Refuses an asynchronous `write`, which the compiler accepts for `void`. The store would acknowledge what is not written. */
export const writeNow = (engine: PlainEngine, changes: ReadonlyArray<EngineChange>): void => {
  const result: unknown = engine.write(changes)
  if (typeof result !== "object" || result === null || !("then" in result)) return
  // The error below already fails this write. An unhandled rejection would also end the application.
  Promise.resolve(result).catch(() => {})
  throw new TypeError("write returned a promise, but it must apply its changes before it returns")
}
