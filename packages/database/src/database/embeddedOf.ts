/** What an embedded database has beside its methods, for `reefkv/testing` and `reefkv/unstorage`. */
import type { ByteStore } from "@reefkv/client/facade"

export interface Embedded {
  /** An absolute path; undefined in memory. */
  readonly directory?: string | undefined
  /** False if another process or thread owns the directory. */
  readonly advanceClock: (ms: number) => boolean
}

/** By the database's `raw`, which a proxy of the database has too. */
export const embeddedOf = new WeakMap<ByteStore, Embedded>()
