/**
 * The source from which a call reads. It is declared outside read.ts, because the published type declarations include
 * it.
 */
import type { KvSnapshot, Reader } from "@reefkv/client"

/** Returns the reader for a call: the same transaction or snapshot each time, or a new snapshot for the newest data. */
export interface ReadSource {
  (): KvSnapshot
  /**
   * Returns a reader that needs no snapshot, if the call reads the newest data of a store in this process.
   * @internal
   */
  readonly newest?: () => Reader | undefined
}
