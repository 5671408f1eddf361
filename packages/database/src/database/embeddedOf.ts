/** The internals of an embedded database that `reefkv/testing` needs. */
import type { ByteStore } from "@reefkv/client/facade"

export interface Embedded {
  /** The absolute path of the data directory, or undefined for a database in memory. */
  readonly directory?: string | undefined
  /**
   * Moves the database's clock forward. Returns false if it cannot, because another process or thread owns the
   * directory.
   */
  readonly advanceClock: (ms: number) => boolean
}

/**
 * The map is kept on the global object, because a bundler can give that entry its own copy of this module. Increase the
 * number whenever `Embedded` changes.
 */
const key = Symbol.for("reefkv/embedded/1")
const holder: typeof globalThis & { [key]?: WeakMap<ByteStore, Embedded> } = globalThis
holder[key] ??= new WeakMap()

/**
 * Maps `db.raw` to the database's internals. The key is `db.raw` and not `db`, so that the lookup also works for a
 * proxy of the database.
 */
export const embeddedOf: WeakMap<ByteStore, Embedded> = holder[key]
