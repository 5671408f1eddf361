/**
 * The contract of `reefkv/engine`: one ordered map of bytes, accessed through plain functions. `openPlainEngine` wraps
 * it in an `EngineService`. This file imports nothing, so an engine also works with a different copy of ReefKV from the
 * copy that it imports.
 */

/**
 * The largest key and value that an engine must be able to store, in bytes. A store needs more if you raise the size
 * limits in its settings.
 */
export const engineLimits: { readonly keyBytesMax: number; readonly valueBytesMax: number } = {
  // One byte for the column family, a key of 8,192 bytes in memcomparable encoding, and a timestamp.
  keyBytesMax: 1 + (8192 / 8 + 1) * 9 + 8,
  // The size of the largest Raft entry. A stored value can be larger than a user's value, because a lock lists other
  // keys.
  valueBytesMax: 8 * 1024 * 1024
}

/**
 * A scan of the keys from `start` (inclusive) to `end` (exclusive). Neither bound is empty, and `start` is below `end`.
 * A bound can be longer than the longest key.
 */
export interface EngineScan {
  readonly start: Uint8Array
  readonly end: Uint8Array
  /** If true, the keys of the range are returned in descending order. */
  readonly reverse: boolean
  /** The store reads at most this many entries. A lazy iterator can ignore the limit. */
  readonly limit: number
}

/**
 * One change in a write. A key is never empty, but a value can be empty. The bounds of a range follow the same rules as
 * in `EngineScan`.
 */
export type EngineChange =
  | { readonly type: "put"; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: "delete"; readonly key: Uint8Array }
  | { readonly type: "deleteRange"; readonly start: Uint8Array; readonly end: Uint8Array }

/** Reads are synchronous. The store keeps the arrays that they return, so the engine must not change or reuse them. */
export interface EngineReader {
  /** Returns undefined if the key is absent. */
  get(key: Uint8Array): Uint8Array | undefined
  /**
   * Returns the entries of a range, ordered by `Buffer.compare`. The store ends the iteration, often early, before it
   * makes another call.
   */
  scan(range: EngineScan): Iterable<readonly [key: Uint8Array, value: Uint8Array]>
}

/** The state at one moment, without later writes. */
export interface EngineSnapshot extends EngineReader {
  /** Releases the snapshot. Called once, before the engine is closed. */
  close?(): void
}

/** An open engine. Any function can throw. After `write` or `sync` has failed, the store only closes snapshots and the engine. */
export interface PlainEngine extends EngineReader {
  /**
   * Returns a snapshot of the current state. This must be cheap, and several snapshots stay open while the store
   * writes.
   */
  snapshot(): EngineSnapshot
  /**
   * Applies the changes synchronously and in order. The engine may keep their arrays, but must not change them. A crash
   * may lose the most recent unsynced writes, but never part of a write, and never a write without all later writes.
   */
  write(changes: ReadonlyArray<EngineChange>): void
  /**
   * Makes all earlier writes survive a power loss. The store continues to read and write meanwhile, but does not call
   * `sync` or `close` until this call has finished.
   */
  sync(): void | Promise<void>
  /** Closes the engine. This is the last call, and the store has already synced its writes. */
  close(): void | Promise<void>
}

/** What `defineEngine` takes. */
export interface EngineDefinition {
  /** The name with which a data directory is marked: up to 64 letters, digits, `-` and `_`. */
  readonly kind: string
  /** False if the data is lost when the process ends. Such an engine must ignore `directory`. */
  readonly durable: boolean
  /**
   * Opens the engine. `directory` exists, is locked, and contains only the files of this engine. `cacheBytes` is the
   * memory for the engine's caches, if that is configured. A process may open several directories at once, and may
   * reopen a directory after `close`.
   */
  open(options: { readonly directory: string; readonly cacheBytes?: number }): PlainEngine | Promise<PlainEngine>
}

/**
 * The result of `defineEngine`. Export it from a module as `engineFactory` or as the default export, or pass it to
 * `open` as the `engine` option.
 */
export interface DefinedEngine {
  readonly kind: string
  readonly durable: boolean
  /** Calls the definition's `open`, and rejects if the opened engine lacks a required function. */
  readonly openPlain: (...options: Parameters<EngineDefinition["open"]>) => Promise<PlainEngine>
}

const functions = ["get", "scan", "snapshot", "write", "sync", "close"] as const

/**
 * Turns an ordered map of bytes into a storage engine. ReefKV adds column families, size estimates, the Raft log and
 * the directory lock.
 */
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

/**
 * Calls the engine's `write`, and throws if it returns a promise. The compiler accepts an async function for `void`,
 * but the store would then acknowledge data that is not written yet.
 */
export const writeNow = (engine: PlainEngine, changes: ReadonlyArray<EngineChange>): void => {
  const result: unknown = engine.write(changes)
  if (typeof result !== "object" || result === null || !("then" in result)) return
  // Ignore the promise's rejection. The error below already fails this write, and an unhandled rejection would end the
  // application.
  Promise.resolve(result).catch(() => {})
  throw new TypeError("write returned a promise, but it must apply its changes before it returns")
}
