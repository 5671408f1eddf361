/** Detects from a damaged store's SQLite files that the store was not closed, even if its journals are gone. */
import { neededRecord } from "../info/neededRecord.ts"
import { dataRole, filePath, raftRole } from "../info/storeFile.ts"
import { infoNumber } from "./data.ts"
import { Pages } from "./Pages.ts"
import { findRoots } from "./trees.ts"

/** True if `data.db` or `raft.db` in this folder is incomplete without its journal. */
export const wasLeftOpen = (folder: string): boolean =>
  [dataRole, raftRole].some((role) => {
    const path = filePath(folder, role)
    const pages = new Pages(path)
    try {
      const roots = findRoots(pages, role, path)
      return neededRecord((name) => infoNumber(pages, roots, name)) > 0
    } finally {
      pages.close()
    }
  })
