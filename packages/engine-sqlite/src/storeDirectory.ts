/**
 * Opens a data directory: checks the marker, takes the locks, and checks that both files are valid and of the same store. A
 * failure changes no existing file.
 */
import { makeDirectory } from "@reefkv/disk"
import { checkDirectoryMarker, EngineError, writeDirectoryMarker } from "@reefkv/engine"
import { kind } from "./kind.ts"
import { type LockFile, takeLock } from "./lockFile.ts"
import { hasLogJournal } from "./log/LogJournal.ts"
import { toEngineError } from "./sqliteError.ts"
import { createFile, dataRole, type FileInfo, type FileRole, filePath, inspectFile, raftRole } from "./storeFile.ts"
import { hasJournal } from "./table/Journal.ts"

export interface OpenedDirectory {
  /** True if the files were created by this call. */
  readonly created: boolean
  /** Releases the locks. Call it after all files are closed. */
  readonly release: () => void
}

/** Locks, checks and creates the files of `roles` (one or both). Throws EngineError. */
export const openDirectory = (directory: string, roles: ReadonlyArray<FileRole>): OpenedDirectory => {
  const locks: Array<LockFile> = []
  const release = () => {
    for (const lock of locks.splice(0)) lock.release()
  }
  try {
    checkDirectoryMarker(directory, kind)
    makeDirectory(directory)
    for (const role of roles) locks.push(takeLock(filePath(directory, role).replace(/\.db$/, ".lock")))
    const created = prepareFiles(directory, roles)
    return { created, release }
  } catch (cause) {
    release()
    throw toEngineError(cause, "opening the directory", directory)
  }
}

/** Checks the files of `roles`, whose locks the caller holds, and their partners. Throws EngineError. */
export const checkFiles = (directory: string, roles: ReadonlyArray<FileRole>) => {
  const data = inspectFile(filePath(directory, dataRole), dataRole, roles.includes(dataRole))
  const raft = inspectFile(filePath(directory, raftRole), raftRole, roles.includes(raftRole))
  if (data !== undefined && raft !== undefined && data.pairId !== raft.pairId) {
    throw new EngineError({
      reason: "other-store",
      message: `data.db belongs to store ${data.pairId}, raft.db to store ${raft.pairId}; put back the file that was here`,
      path: directory
    })
  }
  // The log is first. After a crash between the creation of the two files the next start finds an empty log.
  const missing = [raftRole, dataRole].filter(
    (role) => roles.includes(role) && (role === raftRole ? raft : data) === undefined
  )
  for (const role of missing) {
    const partner = role === raftRole ? data : raft
    const hasRecords =
      role === raftRole ? hasJournal(filePath(directory, dataRole)) : hasLogJournal(filePath(directory, raftRole))
    if (partner !== undefined && (!partner.empty || hasRecords)) throw missingPart(directory, role, partner)
  }
  return { data, raft, missing }
}

const prepareFiles = (directory: string, roles: ReadonlyArray<FileRole>): boolean => {
  const { data, missing, raft } = checkFiles(directory, roles)
  let pairId = data?.pairId ?? raft?.pairId
  for (const role of missing) pairId = createFile(filePath(directory, role), role, pairId)
  writeDirectoryMarker(directory, kind)
  return missing.length > 0
}

/** A missing file must not be replaced by an empty one: acknowledged votes or data would be lost without notice. */
const missingPart = (directory: string, role: FileRole, partner: FileInfo): EngineError =>
  new EngineError({
    reason: "corrupt",
    message: `${role.name} is missing from store ${partner.pairId}, whose other file is not empty; put it back, or remove the data directory and start the store again, it joins the cluster with a new store id`,
    path: directory
  })
