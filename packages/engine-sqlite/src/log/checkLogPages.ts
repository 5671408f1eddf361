import { isPresent } from "@reefkv/disk/internal"
import type { EngineError } from "@reefkv/engine"
import { Effect } from "effect"
import { checkPages } from "../file/checkPages.ts"
import { repeatingFailedReads } from "../file/corruption.ts"
import { toEngineError } from "../file/sqliteError.ts"
import { filePath, raftRole } from "../info/storeFile.ts"

/**
 * Checks the pages of an open store's `raft.db`, if the store has that file. This covers the free list and the pointer
 * map, which reading the entries does not reach. The check blocks the thread, so only tools should call it.
 */
export const checkLogPages = (directory: string): Effect.Effect<void, EngineError> => {
  const path = filePath(directory, raftRole)
  return Effect.try({
    try: () => {
      if (isPresent(path)) repeatingFailedReads(() => checkPages(path))
    },
    catch: (cause) => toEngineError(cause, "checking raft.db", path)
  })
}
