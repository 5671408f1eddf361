/**
 * Locks a store's file through an empty `*.lock` file beside it. The OS releases the lock when the process ends, also
 * after a crash. The lock file itself is not deleted.
 *
 * The lock belongs to a file descriptor (`lockDescriptor`), so the program can read and copy its open directory without
 * losing the lock. The lock conflicts with an exclusive SQLite transaction on the lock file, which is how earlier
 * releases lock it.
 *
 * Where descriptor locks are unavailable, such a transaction serves as the lock. On Windows this is just as safe. On
 * other systems the process loses the transaction's lock if it copies the lock file. On Linux (Node on musl, or without
 * its optional package), `lockOwner.ts` therefore adds a second lock.
 *
 * A lock ends with its file's name: after `rm *.lock`, another process would lock a new file. A store therefore also
 * locks one of its marker files (`takeMarkedLock`). Windows cannot delete a locked file.
 */
import { closeSync, existsSync, fstatSync, openSync, rmSync, statSync } from "node:fs"
import { codeOf, type DescriptorLock, ensureFile, lockDescriptor } from "@reefkv/base"
import { canLockMarker, EngineError } from "@reefkv/engine"
import Database from "better-sqlite3"
import { isBunThread } from "../file/OpenFile.ts"
import { toEngineError } from "../file/sqliteError.ts"
import { claimLock, isLockClaimed } from "./lockOwner.ts"

export interface LockFile {
  readonly release: () => void
  /** Releases the lock after a refused open: also removes the file if `takeLock` has created it. */
  readonly abandon: () => void
}

export const lockedError = (path: string): EngineError =>
  new EngineError({
    reason: "locked",
    message: "another process (or another store in this one) has this directory open; stop it first",
    path
  })

/** Throws EngineError "locked" if another engine, in this or another process, has the lock. */
export const takeLock = (path: string): LockFile => {
  const releases: Array<() => void> = []
  const release = () => {
    for (const one of releases.splice(0).reverse()) one()
  }
  try {
    if (isLockClaimed(path)) throw lockedError(path)
    const existed = existsSync(path)
    ensureFile(path)
    const lock = lockDescriptor(path, "exclusive")
    if (lock === "held") throw lockedError(path)
    if (lock !== "unavailable") releases.push(keep(lock, path))
    // A working descriptor lock makes this transaction fail. If it succeeds, that lock is unavailable or the file
    // system has ignored it, so the transaction must serve as the lock.
    const db = beginExclusive(path)
    if (db !== undefined) {
      releases.push(() => db.close())
      releases.push(claimLock(path))
    } else if (lock === "unavailable") throw lockedError(path)
    const abandon = () => {
      // Windows does not remove a file that SQLite has open. Elsewhere it must be removed while it is locked.
      if (process.platform === "win32") release()
      if (!existed) rmSync(path, { force: true })
      release()
    }
    return { release, abandon }
  } catch (cause) {
    release()
    throw toEngineError(cause, "taking the lock", path)
  }
}

export interface MarkedLock extends LockFile {
  /** Locks the marker, if it did not exist when the lock was taken. */
  readonly includeNewMarker: () => void
}

/** Like `takeLock`, but also locks the file `marker`. */
export const takeMarkedLock = (path: string, marker: string): MarkedLock => {
  const file = takeLock(path)
  let releaseMarker: (() => void) | undefined
  const includeNewMarker = () => {
    if (releaseMarker !== undefined || !canLockMarker(marker)) return
    const lock = lockDescriptor(marker, "exclusive")
    if (lock === "held") throw lockedError(path)
    if (lock !== "unavailable") releaseMarker = keep(lock, marker)
  }
  const ending = (end: () => void) => () => {
    releaseMarker?.()
    releaseMarker = undefined
    end()
  }
  try {
    includeNewMarker()
  } catch (cause) {
    file.abandon()
    throw toEngineError(cause, "taking the lock", marker)
  }
  return { includeNewMarker, release: ending(file.release), abandon: ending(file.abandon) }
}

/** Returns the function that releases a lock that was just taken. Releases it and throws if `path` names another file. */
const keep = (lock: DescriptorLock, path: string): (() => void) => {
  try {
    if (!isStillAt(lock, path)) throw lockedError(path)
    return isBunThread() && existsSync(process.execPath) ? endingWithThread(lock) : lock.release
  } catch (cause) {
    lock.release()
    throw cause
  }
}

/**
 * Takes a shared lock, which keeps engines from opening the store until the returned function is called. Also works on
 * a read-only disk. Throws the same errors as `takeLock`.
 */
export const lockForReading = (path: string): (() => void) => {
  if (!existsSync(path)) return () => {}
  const lock = isLockClaimed(path) ? "held" : lockDescriptor(path, "shared")
  if (lock === "held") throw lockedError(path)
  return (lock === "unavailable" ? takeLock(path) : lock).release
}

/** Like `lockForReading`, for a marker that `takeMarkedLock` locks. */
export const lockMarkerForReading = (marker: string): (() => void) => {
  const lock = canLockMarker(marker) ? lockDescriptor(marker, "shared") : "unavailable"
  if (lock === "held") throw lockedError(marker)
  return lock === "unavailable" ? () => {} : lock.release
}

/**
 * True if `path` still names the locked file. Another process may have deleted the file (`abandon`) since this process
 * opened it, and a third process could then lock a new file at the same path.
 */
const isStillAt = ({ fd }: DescriptorLock, path: string): boolean =>
  fstatSync(fd).ino === statSync(path, { throwIfNoEntry: false })?.ino

/**
 * Makes the lock end with the current worker thread, and returns the function that releases the lock. When a worker
 * thread ends, Bun closes its SQLite connections but not its file descriptors. The only copy of the lock's descriptor
 * is therefore handed to a connection. That connection never reads, but cannot be opened without a second file as its
 * journal.
 */
const endingWithThread = ({ fd }: DescriptorLock): (() => void) => {
  const options = { readonly: true, journalFd: openSync(process.execPath, "r") }
  try {
    // The cast is needed because the library's type declarations do not accept a descriptor yet.
    const holder = new Database(fd as unknown as string, options)
    closeSync(fd)
    return () => holder.close()
  } finally {
    closeSync(options.journalFd)
  }
}

/** Opens the file and begins an exclusive transaction. Returns undefined if the file is already locked. */
const beginExclusive = (path: string): Database.Database | undefined => {
  const db = new Database(path, { timeout: 0 })
  try {
    // The transaction never writes, so keep the journal in memory instead of a file in the directory.
    db.pragma("journal_mode = MEMORY")
    return db.exec("BEGIN EXCLUSIVE")
  } catch (cause) {
    db.close()
    if (codeOf(cause).startsWith("SQLITE_BUSY")) return undefined
    throw cause
  }
}
