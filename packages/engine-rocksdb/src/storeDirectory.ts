/**
 * The data directory of a store:
 *
 *    data/           RocksDB's files
 *    data.journal*   the newest writes, until the store is closed (RocksdbJournal.ts)
 *    data.durable    how many batches the store must have (durableBatch.ts)
 *    raft/           the raft log, on SQLite
 *    engine          the marker: written when all parts exist. Locked too, in case `store.lock` is deleted
 *    store.lock      locked while a process has the store open
 *
 * `data/pair` and `raft/pair` hold the same random id. RocksDB and SQLite replace missing files by empty ones, and the store
 * would forget what it has acknowledged. So an incomplete directory, or one with parts of two stores, is not opened.
 */
import { randomUUID } from "node:crypto"
import { readdirSync, readFileSync, rmSync } from "node:fs"
import { dirname, join } from "node:path"
import {
  adoptFiles,
  ensureFile,
  ensureFolder,
  isPresent,
  makeDirectory,
  refuseForeignLinks,
  syncDirectory,
  writeWholeFile
} from "@reefkv/base"
import {
  canLockMarker,
  checkDirectoryMarker,
  EngineError,
  readDirectoryMarker,
  writeDirectoryMarker
} from "@reefkv/engine"
import type { Binding } from "./binding.ts"
import { removeDurableBatch } from "./durableBatch.ts"
import { useEarlierManifest } from "./earlierManifest.ts"
import { kind } from "./kind.ts"
import { missingFile, toEngineError } from "./rocksdbError.ts"

export const dataFolder = "data"
export const raftFolder = "raft"
const lockName = "store.lock"
const markerName = "engine"

/**
 * For each folder, the file whose absence means that the folder has no database. RocksDB's CURRENT names the MANIFEST,
 * which lists its files.
 */
const firstFile = { [dataFolder]: "CURRENT", [raftFolder]: "raft.db" } as const
export type Folder = keyof typeof firstFile

export interface OpenedDirectory {
  /** Marks the directory as complete; from then on a missing part is an error. Call it when all parts are open. */
  readonly complete: () => void
  /**
   * Gives RocksDB's files the owner and permissions that their folder calls for. RocksDB itself creates files with the
   * user and the umask of the process.
   */
  readonly adoptFiles: () => void
  /** Releases the lock. Call it after all files are closed. */
  readonly release: () => void
}

/** Checks and locks the directory. `folders` are the parts that the caller will open. Throws EngineError. */
export const openDirectory = (binding: Binding, directory: string, folders: ReadonlyArray<Folder>): OpenedDirectory => {
  const locks: Array<number> = []
  // RocksDB's own LOCK is a POSIX lock: it does not exclude a second store of this process, and a copy of the
  // directory releases it. Our locks belong to their descriptors (`flock`).
  const lock = (name: string) => {
    const taken = binding.tryFileLock(join(directory, name))
    if (taken !== 0) return void locks.push(taken)
    throw new EngineError({
      reason: "locked",
      message: "another process (or another store in this one) has this directory open; stop it first",
      path: directory
    })
  }
  const lockMarker = () => {
    if (locks.length === 1 && canLockMarker(join(directory, markerName))) lock(markerName)
  }
  /** Undoes the repair of CURRENT, so that a peek or a refused open leaves the directory unchanged. */
  let undoRepair: (() => void) | undefined
  const release = () => {
    try {
      undoRepair?.()
    } finally {
      for (const one of locks.splice(0).reverse()) binding.fileLockRelease(one)
    }
  }
  try {
    refuseForeignLinks(
      directory,
      (name) => [raftFolder, lockName].includes(name) || /^data(\.journal[01]|\.durable)?$/.test(name)
    )
    refuseForeignLinks(join(directory, dataFolder), () => true)
    checkDirectoryMarker(directory, kind)
    makeDirectory(directory)
    ensureFile(join(directory, lockName))
    lock(lockName)
    lockMarker()
    const isComplete = readDirectoryMarker(directory) !== undefined
    if (isComplete) {
      checkParts(directory, folders)
      undoRepair = useEarlierManifest(join(directory, dataFolder))
    } else {
      for (const folder of folders) ensureFolder(join(directory, folder))
      discardUnfinishedCreation(join(directory, dataFolder))
      // Create LOCK ourselves, with the folder's permissions, because RocksDB must write to this file at each start.
      // RocksDB only reads, replaces or deletes its other existing files.
      ensureFile(join(directory, dataFolder, "LOCK"))
    }
    const oldFiles = new Set(readdirSync(join(directory, dataFolder)))
    // RocksDB writes CURRENT and LOG anew at each start, and keeps the previous LOG under a new name.
    const isNew = (name: string) =>
      ["CURRENT", "LOG"].includes(name) || !(oldFiles.has(name) || name.startsWith("LOG.old."))
    return {
      complete: () => {
        undoRepair = undefined
        if (!isComplete) complete(directory, folders)
        lockMarker()
      },
      adoptFiles: () => adoptFiles(join(directory, dataFolder), (name) => name !== "LOCK", isNew),
      release
    }
  } catch (cause) {
    release()
    throw toEngineError(cause, "opening the directory", directory)
  }
}

/** What RocksDB writes while it creates a database. Its own write-ahead log is off, so none of these files has a row. */
const creationFile = /^(LOCK|LOG(\.old\.\d+)?|IDENTITY|CURRENT|MANIFEST-\d+|OPTIONS-\d+|\d+\.log|.+\.dbtmp)$/

/**
 * Empties the folder if a crash has interrupted the creation of the database. The binding could otherwise refuse the
 * folder permanently, because it needs the OPTIONS file, which RocksDB writes last. A store that has only lost its
 * marker is left alone; it is recognized by its `pair` file or by files with rows.
 */
const discardUnfinishedCreation = (folder: string): void => {
  const names = readdirSync(folder)
  const hasJournal = [0, 1].some((number) => isPresent(`${folder}.journal${number}`))
  if (hasJournal || !names.every((name) => creationFile.test(name))) return
  for (const name of names) rmSync(join(folder, name))
  removeDurableBatch(dirname(folder))
}

const pairFile = (directory: string, folder: Folder): string => join(directory, folder, "pair")

const checkParts = (directory: string, folders: ReadonlyArray<Folder>): void => {
  for (const folder of folders) {
    const name = `${folder}/${firstFile[folder]}`
    if (!isPresent(join(directory, name))) throw missingFile(directory, name)
  }
  const ids = folders.map((folder) => {
    const path = pairFile(directory, folder)
    return isPresent(path) ? readFileSync(path, "utf8") : ""
  })
  if (ids.every((id) => id === ids[0])) return
  throw new EngineError({
    reason: "other-store",
    message: `the folders ${folders.join(" and ")} belong to different stores; put back the one that was here`,
    path: directory
  })
}

const complete = (directory: string, folders: ReadonlyArray<Folder>): void => {
  const id = randomUUID()
  for (const folder of folders) writeWholeFile(pairFile(directory, folder), id)
  // The names of the parts must be durable before the marker is written.
  syncDirectory(directory)
  writeDirectoryMarker(directory, kind)
}
