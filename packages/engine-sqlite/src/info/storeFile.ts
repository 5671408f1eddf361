/**
 * One database file of a store: checks an existing file, and creates a new one atomically. Called by
 * `storeDirectory.ts`, which has the lock.
 */

import { closeSync, openSync, renameSync, rmSync, statSync } from "node:fs"
import { join } from "node:path"
import { createEmptyFile, isPresent, renameFile, renameFiles, syncFile, syncFileLater } from "@reefkv/base"
import { EngineError, rejoinAdvice } from "@reefkv/engine"
import Database from "better-sqlite3"
import { Roots } from "../blocks/Roots.ts"
import { busyTimeoutMs, kind, pageBytes } from "../contract/options.ts"
import { prepareLogFiles } from "../file/connection.ts"
import { type FileSchema, migrate } from "../file/migrate.ts"
import { toEngineError } from "../file/sqliteError.ts"
import { walMisfit } from "../file/walMisfit.ts"
import { dataMigrations, raftMigrations } from "../generated/migrations.ts"
import { anyBlock, anyGroup, anyRow, randomId, setInfo } from "../generated/statements.ts"
import { TreeTable } from "../trees/TreeTable.ts"
import { checkLogProgress, type Progress, readInfo } from "./readInfo.ts"

/** The differences between the two files of a store. */
export interface FileRole extends FileSchema {
  /** SQLite's application_id, to recognise each kind of file: "RKVd" and "RKVr". */
  readonly applicationId: number
  /** A query that returns a row if a file of this version has any data. */
  readonly anyRow: (version: number) => string
  /** The last step of creating a file. */
  readonly initialize?: (db: Database.Database) => void
}

/** The first version of `data.db` that has blocks. */
export const blocksVersion = 5

export const dataRole: FileRole = {
  name: "data.db",
  applicationId: 0x52_4b_56_64,
  migrations: dataMigrations,
  anyRow: (version) => (version < blocksVersion ? anyRow() : anyBlock()),
  initialize: (db) => new TreeTable(db).writeRoots(new Roots().toText())
}
export const raftRole: FileRole = {
  name: "raft.db",
  applicationId: 0x52_4b_56_72,
  migrations: raftMigrations,
  anyRow: anyGroup
}

/** Metadata of an existing file. */
export interface FileInfo {
  readonly pairId: string
  readonly progress: Progress
  readonly version: number
  readonly empty: boolean
}

const corrupt = (path: string, message: string): EngineError =>
  new EngineError({
    reason: "corrupt",
    message: `${message}; ${rejoinAdvice}`,
    path
  })

/** Throws EngineError "older-version" if the `data.db` of a store's directory has rows instead of blocks. */
export const assertConverted = (directory: string, { version }: FileInfo): void => {
  if (version >= blocksVersion) return
  throw new EngineError({
    reason: "older-version",
    message: `data.db has format version ${version}, of release 0.14 or older; convert it with \`reefkv ctl upgrade DIRECTORY\`, or start a program or a server on it`,
    path: directory
  })
}

const misfitLog = (wal: string, { name }: FileRole, misfit: string): EngineError =>
  new EngineError({
    reason: "corrupt",
    message:
      `${name}-wal does not fit ${name} (${misfit}). There are two possible causes. ` +
      `If you have copied a stopped database over other files, ${name}-wal can be a leftover of those: ` +
      `copy the database again into an empty directory, or delete ${wal} if the original has no such file. ` +
      `Otherwise the disk has lost or damaged a write: keep ${name}-wal, and ${rejoinAdvice}`,
    path: wal
  })

/**
 * Inspects an existing file. Returns undefined if the file does not exist, and throws EngineError if it cannot be
 * opened in this role. This function only reads, but SQLite may create the `-wal` and `-shm` files.
 */
export const inspectFile = (path: string, role: FileRole, holdsLock: boolean): FileInfo | undefined => {
  if (!isPresent(path)) return undefined
  const size = statSync(path).size
  const wal = `${path}-wal`
  const walSize = isPresent(wal) ? statSync(wal).size : 0
  // With a log, SQLite can restore an incomplete last page from it. Without a log an incomplete page is lost data.
  if (size === 0 || (walSize === 0 && size % pageBytes !== 0)) {
    throw corrupt(path, `the file has ${size} bytes, which is not a whole number of ${pageBytes}-byte pages`)
  }
  if (holdsLock) assertWritable(path, role)
  let db: Database.Database | undefined
  try {
    // Check the write-ahead log only while holding the lock. Otherwise the file's owner may be writing to it, and that
    // owner has already made this check.
    const misfit = holdsLock && walSize > 0 ? walMisfit(path) : undefined
    if (misfit !== undefined) throw misfitLog(wal, role, misfit)
    prepareLogFiles(path)
    db = new Database(path, { readonly: true, timeout: busyTimeoutMs })
    const info = infoOf(db, path, role)
    if (holdsLock && role === dataRole && info.version >= blocksVersion) new TreeTable(db).checkRoots()
    return info
  } catch (cause) {
    throw toEngineError(cause, `reading what ${role.name} is`, path)
  } finally {
    db?.close()
  }
}

/**
 * Throws if the file is not writable. SQLite would open it read-only without an error, and fail at the first write.
 * Closing the descriptor would release this process's POSIX locks on the file. That is harmless: the caller holds the
 * lock file, so no connection has the file open yet.
 */
const assertWritable = (path: string, role: FileRole): void => {
  try {
    closeSync(openSync(path, "r+"))
  } catch (cause) {
    throw toEngineError(cause, `opening ${role.name} for writing`, path)
  }
}

const infoOf = (db: Database.Database, path: string, role: FileRole): FileInfo => {
  const number = (pragma: string): number => Number(db.pragma(pragma, { simple: true }))
  const version = number("user_version")
  const applicationId = number("application_id")
  if (applicationId !== role.applicationId) {
    throw new EngineError({
      reason: "other-store",
      message: `the file is a SQLite database but no ${role.name} of a store (application id 0x${applicationId.toString(16)}); choose another directory`,
      path
    })
  }
  const ours = role.migrations.versions.length
  if (version > ours) {
    throw new EngineError({
      reason: "newer-version",
      message: `the file has format version ${version}, this program knows versions up to ${ours}; use the newer program`,
      path
    })
  }
  const { pairId, progress } = readInfo(db)
  if (pairId === undefined) throw corrupt(path, "the file does not say to which store it belongs")
  if (role === raftRole) checkLogProgress(db, path, progress)
  return { pairId, progress, version, empty: isEmpty(db, path, role, version) }
}

const isEmpty = (db: Database.Database, path: string, role: FileRole, version: number): boolean => {
  const anyRow = db.prepare(role.anyRow(version))
  try {
    // A table of blocks that has lost all its rows still has roots.
    const hasRoots = role === dataRole && version >= blocksVersion && new TreeTable(db).hasRoots()
    return !hasRoots && anyRow.get() === undefined
  } catch (cause) {
    // Count the file as non-empty, because a table whose first page is corrupt may have had rows. The store still
    // opens; as with any corrupt page, only the reads that need the page fail.
    if (role === dataRole && toEngineError(cause, "reading", path).reason === "corrupt") return false
    throw cause
  }
}

/**
 * Creates the file under a temporary name, and renames it when it is complete. Returns the pair id, which is newly
 * generated if `pairId` is undefined.
 */
export const createFile = (path: string, role: FileRole, pairId: string | undefined): string => {
  const id = createDraft(path, role, pairId)
  try {
    renameFile(draftOf(path), path)
    return id
  } catch (cause) {
    throw toEngineError(cause, `creating ${role.name}`, path)
  }
}

/**
 * Creates the file of each role like `createFile`, but syncs the directory only once. A power loss may therefore leave
 * only one of the two files. That file is empty, so the next start creates the other.
 */
export const createFiles = (directory: string, roles: ReadonlyArray<FileRole>, pairId: string | undefined): void => {
  let id = pairId
  for (const role of roles) id = createDraft(filePath(directory, role), role, id)
  renameFiles(roles.map((role) => filePath(directory, role)).map((path) => [draftOf(path), path]))
}

/** Like `createFile`, with the sync on another thread. The caller syncs the directory before it relies on the name. */
export const createFileLater = async (path: string, role: FileRole, pairId: string): Promise<void> => {
  createDraft(path, role, pairId, () => undefined)
  await syncFileLater(draftOf(path))
  renameSync(draftOf(path), path)
}

const draftOf = (path: string): string => `${path}.creating`

/** Writes and syncs the file under its temporary name, and returns its pair id. */
const createDraft = (path: string, role: FileRole, pairId: string | undefined, sync = syncFile): string => {
  const draft = draftOf(path)
  try {
    for (const suffix of ["", "-wal", "-shm", "-journal"]) rmSync(draft + suffix, { force: true })
    createEmptyFile(draft)
    const db = new Database(draft)
    try {
      // After a crash the temporary file is created again, so it is enough to sync it once, when it is complete.
      db.pragma("synchronous = OFF")
      db.pragma("journal_mode = MEMORY")
      db.pragma(`page_size = ${pageBytes}`)
      db.pragma("auto_vacuum = INCREMENTAL")
      db.pragma(`application_id = ${role.applicationId}`)
      migrate(db, role)
      const id = pairId ?? String(db.prepare(randomId()).pluck().get())
      const set = db.prepare(setInfo())
      for (const row of Object.entries({ engine: kind, part: role.name, pair_id: id })) set.run(...row)
      role.initialize?.(db)
      // The journal mode is stored in the file, for all later connections.
      db.pragma("journal_mode = WAL")
      db.close()
      sync(draft)
      return id
    } finally {
      db.close()
    }
  } catch (cause) {
    throw toEngineError(cause, `creating ${role.name}`, path)
  }
}

export const filePath = (directory: string, role: FileRole): string => join(directory, role.name)
