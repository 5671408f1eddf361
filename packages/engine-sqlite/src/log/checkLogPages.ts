import { isPresent } from "@reefkv/disk/internal"
import type { EngineError } from "@reefkv/engine"
import { Effect } from "effect"
import { checkPages } from "../checkPages.ts"
import { repeatingFailedReads } from "../corruption.ts"
import { toEngineError } from "../sqliteError.ts"
import { filePath, raftRole } from "../storeFile.ts"

/**
 * Checks the pages of an open store's `raft.db`, if it has one. Reading the entries does not reach the free list or
 * the pointer map. It blocks the thread, so it is for tools.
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
