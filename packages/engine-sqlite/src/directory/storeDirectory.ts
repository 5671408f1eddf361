/**
 * Opens a data directory: checks the marker, takes the locks, and checks that both files and their journals are valid and of the
 * same store. All that is done before the first write, so a refusal changes no byte.
 */
import { renameSync, rmSync } from "node:fs"
import { isPresent, makeDirectory, refuseForeignLinks } from "@reefkv/base"
import { checkDirectoryMarker, EngineError, rejoinAdvice, writeDirectoryMarker } from "@reefkv/engine"
import { Effect } from "effect"
import { kind } from "../contract/options.ts"
import { checkPages } from "../file/checkPages.ts"
import { repeatingFailedReads } from "../file/corruption.ts"
import { sizeOf } from "../file/fileSpace.ts"
import { toEngineError } from "../file/sqliteError.ts"
import { walMisfit } from "../file/walMisfit.ts"
import {
  assertConverted,
  createFile,
  createFiles,
  dataRole,
  type FileInfo,
  type FileRole,
  filePath,
  inspectFile,
  raftRole
} from "../info/storeFile.ts"
import { hasJournal, type JournalMemTable, readJournal } from "../journal/Journal.ts"
import type { MarkedLock } from "../lock/lockFile.ts"
import type { JournalRecord } from "../log/journalRecords.ts"
import { hasLogJournal, readLogJournal } from "../log/LogJournal.ts"
import { draftPath, removeDraft } from "../worker/Draft.ts"
import { lockOf } from "./storeLock.ts"

export interface OpenedDirectory {
  /**
   * The memtables and log records recovered from the journals after a crash. The engine and the Raft log empty these
   * arrays when they open, because the items keep whole journal files in memory.
   */
  readonly memtables: Array<JournalMemTable>
  readonly records: Array<JournalRecord>
  /** Releases the locks. Call it after all files are closed. */
  readonly release: () => void
}

/** Throws if the directory belongs to another engine, or contains a link that this process must not follow. */
export const checkDirectory = (directory: string): void => {
  refuseForeignLinks(directory, (name) => /^(data|raft)\.|^(engine|format)$/.test(name))
  checkDirectoryMarker(directory, kind)
}

/** Locks, checks and creates the files of `roles` (one or both). Throws EngineError. */
export const openDirectory = (directory: string, roles: ReadonlyArray<FileRole>): OpenedDirectory => {
  const locks: Array<MarkedLock> = []
  try {
    checkDirectory(directory)
    makeDirectory(directory)
    for (const role of roles) locks.push(lockOf(directory, role))
    const { data, missing, raft } = checkUnchanged(directory, roles)
    if (data !== undefined && roles.includes(dataRole)) assertConverted(directory, data)
    const memtables = data && roles.includes(dataRole) ? journalMemTables(filePath(directory, dataRole), data) : []
    const records = raft && roles.includes(raftRole) ? journalRecords(filePath(directory, raftRole), raft) : []
    createFiles(directory, missing, data?.pairId ?? raft?.pairId)
    writeDirectoryMarker(directory, kind)
    for (const lock of locks) lock.includeNewMarker()
    if (roles.includes(dataRole)) dropMisfitDraft(filePath(directory, dataRole))
    const release = () => {
      for (const lock of locks) lock.release()
    }
    return { memtables: [...memtables], records: [...records], release }
  } catch (cause) {
    for (const lock of locks) lock.abandon()
    throw toEngineError(cause, "opening the directory", directory)
  }
}

/**
 * Deletes the draft (`data.db.next`) if its write-ahead log does not belong to it. Such a log would corrupt the draft,
 * and later `data.db`. The store can still open, because nothing depends on a draft.
 */
const dropMisfitDraft = (path: string): void => {
  const draft = draftPath(path)
  try {
    if (sizeOf(`${draft}-wal`) === 0 || walMisfit(draft) === undefined) return
  } catch {
    // The draft is missing or unreadable.
  }
  removeDraft(path)
}

export const journalMemTables = (path: string, { pairId, progress }: FileInfo): ReadonlyArray<JournalMemTable> =>
  readJournal(path, pairId, progress.lastBatch, progress.neededRecord)

export const journalRecords = (path: string, { pairId, progress }: FileInfo): ReadonlyArray<JournalRecord> =>
  readLogJournal(path, pairId, progress.lastMoved, progress.neededRecord)

const checkUnchanged = (directory: string, roles: ReadonlyArray<FileRole>) => {
  const putBacks = roles.map((role) => keepLogFiles(filePath(directory, role)))
  try {
    return checkFiles(directory, roles)
  } finally {
    for (const putBack of putBacks) putBack()
  }
}

/**
 * Protects the `-wal` and `-shm` files during a read-only inspection, and returns a function that restores their
 * earlier state. Even a reader creates the `-wal` file, and rebuilds the `-shm` file after a crash, so the `-shm` file
 * is moved aside. No process writes meanwhile, because the caller holds the lock.
 */
export const keepLogFiles = (path: string): (() => void) => {
  const [log, index, aside] = [`${path}-wal`, `${path}-shm`, `${path}-shm.aside`]
  const hadLog = isPresent(log)
  try {
    renameSync(index, aside)
  } catch {
    // Windows cannot rename a `-shm` file that a database viewer has open. The file needs no protection then, because a
    // reader does not rebuild it while it is in use.
    if (isPresent(index)) return () => {}
  }
  return () => {
    if (!hadLog) rmSync(log, { force: true })
    if (isPresent(aside)) renameSync(aside, index)
    else rmSync(index, { force: true })
  }
}

/**
 * Checks both files of the store, and that they belong together. The caller must hold the locks of the files in
 * `roles`. Throws EngineError.
 */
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
  // A missing file may be created only if the other file is absent or empty, as after a crash between the creation of
  // the two.
  const missing = [raftRole, dataRole].filter(
    (role) => roles.includes(role) && (role === raftRole ? raft : data) === undefined
  )
  for (const role of missing) {
    const partner = role === raftRole ? data : raft
    const hasRecords =
      role === raftRole ? hasJournal(filePath(directory, dataRole)) : hasLogJournal(filePath(directory, raftRole))
    if (partner !== undefined && (!partner.empty || hasRecords)) throw missingPart(directory, role, partner)
    if ((role === raftRole ? hasLogJournal : hasJournal)(filePath(directory, role)))
      throw orphanedJournal(directory, role)
  }
  return { data, raft, missing }
}

/**
 * The error for a store that lacks one of its two files. An empty file must not be created instead, because
 * acknowledged votes or data would be lost without notice.
 */
const missingPart = (directory: string, role: FileRole, partner: FileInfo): EngineError =>
  new EngineError({
    reason: "corrupt",
    message: `${role.name} is missing from store ${partner.pairId}, whose other file is not empty; put it back, or ${rejoinAdvice}`,
    path: directory
  })

const orphanedJournal = (directory: string, role: FileRole): EngineError =>
  new EngineError({
    reason: "corrupt",
    message: `${role.name} is missing, but its journal has data; put it back, or ${rejoinAdvice}`,
    path: directory
  })

/**
 * Turns the directory of a standalone engine into that of a store, by adding an empty log. The caller must know that
 * the directory never had a log. After a crash, the log is either complete or absent.
 */
export const addRaftLog = (directory: string): Effect.Effect<void, EngineError> =>
  Effect.try({
    try: () => {
      const lock = lockOf(directory, dataRole)
      try {
        const path = filePath(directory, raftRole)
        if (!isPresent(path)) createFile(path, raftRole, checkFiles(directory, [dataRole]).data?.pairId)
      } finally {
        lock.release()
      }
    },
    catch: (cause) => toEngineError(cause, "adding a Raft log", directory)
  })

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
