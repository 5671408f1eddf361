/**
 * The only file that asks the system to make data durable.
 *
 * - Linux reports a lost write once to each descriptor, and then treats the pages as written. A second sync succeeds and proves
 *   nothing. After an error for which `isSyncError` is true, stop, or write the data again.
 * - macOS leaves the data of `fsync` in the drive's cache; `F_FULLFSYNC` empties that. Node (libuv) and Deno (Rust's standard
 *   library) use it for every sync. Bun does not, so it is called here.
 * - Windows syncs with `FlushFileBuffers`, which needs a handle with write access. It documents no sync of a directory; NTFS
 *   writes names to its own journal.
 */
import { closeSync, fdatasync, fdatasyncSync, fsync, fsyncSync, openSync } from "node:fs"
import { codeOf } from "./codeOf.ts"
import { loadFcntl } from "./fcntl.ts"
import { messageOf } from "./messageOf.ts"

const syncErrorCode = "ESYNC"
const F_FULLFSYNC = 51

/**
 * Wraps a failed sync in an error with the code ESYNC. The system's own code appears only in the message, so that
 * callers do not treat it as recoverable: after a sync fails with ENOSPC, freeing space does not bring the data back.
 */
const syncError = (cause: unknown): Error =>
  Object.assign(new Error(messageOf(cause), { cause }), { code: syncErrorCode })

/** True if the disk may have lost data that was written before. */
export const isSyncError = (cause: unknown): boolean => codeOf(cause) === syncErrorCode

/**
 * Flushes the drive's cache on macOS under Bun. A failure is ignored, because some file systems, such as network
 * shares, do not support `F_FULLFSYNC`. The plain sync has to suffice there, as it does in libuv and SQLite.
 */
const emptyDriveCache = (fd: number): void => {
  if (process.platform === "darwin" && process.versions["bun"] !== undefined) loadFcntl()?.(fd, F_FULLFSYNC, null)
}

const syncWith = (call: (fd: number) => void, fd: number): void => {
  try {
    call(fd)
  } catch (cause) {
    throw syncError(cause)
  }
  emptyDriveCache(fd)
}

/** Opens an existing file for reading and writing, so that the descriptor can be synced on every operating system. */
export const openForSync = (path: string): number => openSync(path, "r+")

/** Makes the content and the length of a file durable, but not its name. `fd` must be open for writing. */
export const syncData = (fd: number): void => syncWith(fdatasyncSync, fd)

/**
 * Like `syncData`, but runs on the runtime's thread pool. Do not run two syncs on one descriptor at the same time,
 * because only one of them would receive an error.
 */
export const syncDataLater = (fd: number, done: (error: Error | undefined) => void): void => {
  fdatasync(fd, (cause) => {
    if (cause) return done(syncError(cause))
    emptyDriveCache(fd)
    done(undefined)
  })
}

/** Opens, syncs and closes a file. Closing the descriptor releases this process's POSIX locks on the file. */
export const syncFile = (path: string): void => {
  const fd = openForSync(path)
  try {
    syncWith(fsyncSync, fd)
  } finally {
    closeSync(fd)
  }
}

/**
 * True if the error only means that the file system cannot sync directories, as with the shared folders of some virtual
 * machines. No write has failed in that case.
 */
const cannotSyncDirectories = (cause: unknown): boolean => ["EINVAL", "ENOTSUP"].includes(codeOf(cause))

/**
 * Syncs a directory, which makes the creation, renaming and removal of its entries durable. If `held` is an open
 * descriptor of the directory, the sync needs no free one.
 */
export const syncDirectory = (path: string, held?: number): void => {
  if (process.platform === "win32") return
  const fd = held ?? openSync(path, "r")
  try {
    syncWith(fsyncSync, fd)
  } catch (error) {
    if (!(error instanceof Error && cannotSyncDirectories(error.cause))) throw error
  } finally {
    if (held === undefined) closeSync(fd)
  }
}

/** Like `syncDirectory`, but runs on the runtime's thread pool. */
export const syncDirectoryLater = async (path: string, held?: number): Promise<void> => {
  if (process.platform === "win32") return
  const fd = held ?? openSync(path, "r")
  try {
    const cause = await new Promise((done) => fsync(fd, done))
    if (!cause) emptyDriveCache(fd)
    else if (!cannotSyncDirectories(cause)) throw syncError(cause)
  } finally {
    if (held === undefined) closeSync(fd)
  }
}

/** Syncs the data and the size of a file on a thread of the runtime's pool. */
export const syncFileLater = async (path: string): Promise<void> => {
  const fd = openForSync(path)
  try {
    await new Promise<void>((resolve, reject) => syncDataLater(fd, (error) => (error ? reject(error) : resolve())))
  } finally {
    closeSync(fd)
  }
}
