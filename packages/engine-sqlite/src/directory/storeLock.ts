/**
 * Locks one of the two SQLite files of a store's directory. Only one process has the lock, even if `*.lock` files are
 * deleted. That costs one more descriptor, and nothing per write.
 */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { canLockMarker } from "@reefkv/engine"
import { hasConnections } from "../file/OpenFile.ts"
import { dataRole, type FileRole, filePath } from "../info/storeFile.ts"
import { journalPath, sides } from "../journal/JournalFiles.ts"
import { lockedError, type MarkedLock, takeMarkedLock } from "../lock/lockFile.ts"

/** Throws EngineError "locked" if another engine has the file open. */
export const lockOf = (directory: string, role: FileRole): MarkedLock => {
  const path = filePath(directory, role)
  const lockPath = path.replace(/\.db$/, ".lock")
  // Each file has its own marker, because a program can open the engine and the Raft log separately.
  const marker = join(directory, role === dataRole ? "engine" : "format")
  // An owner has no locked marker if it runs 0.12 or earlier, or if the marker was deleted too. It has a journal and a
  // connection, however. A database viewer has only the connection. Check this before the lock file is created, because
  // another process that sees the new file skips the check.
  const mayHaveOwner = !existsSync(lockPath) && sides.some((side) => existsSync(journalPath(path, side)))
  // Only the marker's lock can tell a thread that has ended from a running thread that has lost its POSIX locks.
  if (mayHaveOwner && existsSync(path) && hasConnections(path, { countsEndedThreads: !canLockMarker(marker) }))
    throw lockedError(lockPath)
  return takeMarkedLock(lockPath, marker)
}
