/**
 * Turns the directory of a standalone engine into that of a store, by adding an empty log. The caller must know that
 * the directory never had a log.
 */
import { isPresent } from "@reefkv/disk/internal"
import type { EngineError } from "@reefkv/engine"
import { Effect } from "effect"
import { toEngineError } from "../file/sqliteError.ts"
import { createFile, dataRole, filePath, raftRole } from "../info/storeFile.ts"
import { checkFiles, lockOf } from "./storeDirectory.ts"

/** Creates the Raft log atomically: after a crash, the log is either complete or absent. */
export const addRaftLog = (directory: string): Effect.Effect<void, EngineError> =>
  Effect.try({
    try: () => {
      const lock = lockOf(filePath(directory, dataRole))
      try {
        const path = filePath(directory, raftRole)
        if (!isPresent(path)) createFile(path, raftRole, checkFiles(directory, [dataRole]).data?.pairId)
      } finally {
        lock.release()
      }
    },
    catch: (cause) => toEngineError(cause, "adding a Raft log", directory)
  })
