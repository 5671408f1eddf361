/** The stored position of a collection's backfill, at `progressKey`. */
import { isBytes } from "@reefkv/wire"
import { decodeValue } from "./values.ts"

export interface BackfillProgress {
  /** Identifies the work that the pass does for each row. */
  readonly job: string
  /** The counter `changes` of the shape for which the pass runs. */
  readonly changes: number
  /** The stored key at which the unvisited rows begin. */
  readonly start: Uint8Array
  /** The number of visited rows. */
  readonly rows: number
  /** The fields whose defaults the pass has stored in some row. */
  readonly found: ReadonlyArray<string>
}

/** Decodes a stored position. Returns undefined if there is none, or if it belongs to another state of the shape. */
export const progressIn = (bytes: Uint8Array | undefined, changes: number): BackfillProgress | undefined => {
  const stored: BackfillProgress = Object(bytes && decodeValue(bytes))
  return stored.changes === changes && isBytes(stored.start) ? stored : undefined
}
