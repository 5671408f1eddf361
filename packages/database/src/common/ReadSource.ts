/** Where a call reads. These types are apart from read.ts, because the published declarations include them. */
import type { FoundNow, KvSnapshot } from "@reefkv/client/facade"

/** Returns the reader for a call: the same transaction or snapshot each time, or a new snapshot for the newest data. */
export interface ReadSource {
  (): KvSnapshot
  /** Reads the same value as that reader would, within the call. Returns undefined if the store cannot do that. */
  readonly newestNow?: (key: Uint8Array) => FoundNow | undefined
}
