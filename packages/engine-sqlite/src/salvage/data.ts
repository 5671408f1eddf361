/** What can still be read of `data.db` and its journal. */
import { dataRole, filePath } from "../info/storeFile.ts"
import { blockLayout } from "./blocks.ts"
import { batchesAfter } from "./journals.ts"
import { Pages } from "./Pages.ts"
import type { Remains } from "./Remains.ts"
import { findRoots, hasRowTables, type Roots } from "./roots.ts"
import { rowLayout } from "./rows.ts"
import { gap, walkTree } from "./trees.ts"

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
