/** What can still be read of `data.db` and its journal. */
import type { ColumnFamily, KeyRange } from "@reefkv/engine"
import { dataRole, filePath } from "../info/storeFile.ts"
import { blockLayout } from "./blocks.ts"
import { type Batches, batchesAfter } from "./journals.ts"
import { Pages } from "./Pages.ts"
import { findRoots, hasRowTables, type Roots } from "./roots.ts"
import { rowLayout } from "./rows.ts"
import { gap, walkTree } from "./trees.ts"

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

const infoText = (pages: Pages, roots: Roots, name: string): string | undefined => {
  for (const step of walkTree(pages, roots.get("table store_info"), () => true)) {
    if (step !== gap && step.columns[0] === name) return String(step.columns[1])
  }
  return undefined
}

/** Reads a number from `store_info`. Returns 0 if it is missing. */
export const infoNumber = (pages: Pages, roots: Roots, name: string): number =>
  Number(infoText(pages, roots, name)) || 0

export const sqliteRemains = (directory: string): Remains => {
  const path = filePath(directory, dataRole)
  const pages = new Pages(path)
  try {
    const roots = findRoots(pages, dataRole, path)
    const layout = hasRowTables(roots) ? rowLayout(pages, roots) : blockLayout(pages, infoText(pages, roots, "roots"))
    const lastBatch = infoNumber(pages, roots, "last_batch")
    // Check that the digests are current. Outdated digests would confirm rows that are outdated too.
    const areDigestsOld = layout.lastBatch !== undefined && layout.lastBatch < lastBatch
    const batches = batchesAfter(path, Math.max(lastBatch, layout.lastBatch ?? 0))
    const isPartlyFlushed = infoNumber(pages, roots, "needed_batch") > batches.last
    return {
      read: layout.read,
      batches,
      doubt: [
        pages.isLogDamaged && "data.db-wal is damaged",
        areDigestsOld && "the disk has lost a write to the digests of data.db",
        isPartlyFlushed && "data.db has only a part of a flush, and the journal lacks the rest"
      ].find((doubt) => doubt !== false),
      close: () => pages.close()
    }
  } catch (cause) {
    pages.close()
    throw cause
  }
}
