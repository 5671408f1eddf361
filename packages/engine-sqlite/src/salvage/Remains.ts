/** What a salvage learns from a damaged engine. */
import type { ColumnFamily, KeyRange } from "@reefkv/engine"
import type { Batches } from "./journals.ts"

export type Finding =
  | { readonly type: "row"; readonly key: Uint8Array; readonly value: Uint8Array }
  /** The key existed. Its value is lost, unless an earlier finding has its row. */
  | { readonly type: "key"; readonly key: Uint8Array }
  /** Rows between these keys may be lost. An empty key means unbounded. */
  | { readonly type: "gap"; readonly after: Uint8Array; readonly before: Uint8Array }

/** A range of keys whose rows nothing confirms. An empty `end` means unbounded. */
export interface Mismatch extends KeyRange {
  /**
   * - `differs`: the rows may not be those that were written.
   * - `lacksRows`: like `differs`, and there are fewer rows than expected.
   * - `unverified`: the rows pass their own checksums, but the block or digest that would confirm them is missing, or
   *   it also covers rows that are unreadable.
   */
  readonly type: "differs" | "lacksRows" | "unverified"
}

/** The readable data of an engine. Reading it changes no file. */
export interface Remains {
  /**
   * Yields the findings of one family. A later row replaces an earlier one with the same key. `onMismatch` is called
   * for each range whose rows may be outdated.
   */
  readonly read: (cf: ColumnFamily, onMismatch?: (mismatch: Mismatch) => void) => Iterable<Finding>
  readonly batches: Batches
  /** If set, the reason why any row may be wrong or missing, regardless of what `read` finds. */
  readonly doubt: string | undefined
  readonly close: () => void
}

/** Reads the rows of one layout of `data.db`. */
export interface Layout extends Pick<Remains, "read"> {
  /** The last batch that the digests contain, if the file has any. */
  readonly lastBatch?: number | undefined
}
