/**
 * The source from which a call reads. It is declared outside read.ts, because the published type declarations include
 * it.
 */
import type { FoundNow, KvSnapshot } from "@reefkv/client"

/** Returns the reader for a call: the same transaction or snapshot each time, or a new snapshot for the newest data. */
export interface ReadSource {
  (): KvSnapshot
  /**
   * Synchronously reads the value that a new snapshot would return. Returns undefined if the store cannot answer
   * synchronously.
   */
  readonly newestNow?: (key: Uint8Array) => FoundNow | undefined
}
