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

const syncErrorCode = "ESYNC"
const F_FULLFSYNC = 51

/** The code of the system is only in the message: after ENOSPC from a sync, freeing space does not bring the data back. */
const syncError = (cause: unknown): Error =>
  Object.assign(new Error(cause instanceof Error ? cause.message : String(cause), { cause }), { code: syncErrorCode })

/** True if the disk may have lost data that was written before. */
export const isSyncError = (cause: unknown): boolean => codeOf(cause) === syncErrorCode

/** Some file systems do not have the call, network shares for example. As for libuv and SQLite, the plain sync counts there. */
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

/** A descriptor of an existing file that every system can sync. */
export const openForSync = (path: string): number => openSync(path, "r+")

/** Makes the content and the length of a file durable, but not its name. `fd` must be open for writing. */
export const syncData = (fd: number): void => syncWith(fdatasyncSync, fd)

/** The same on a thread of the runtime's pool. Two syncs must not run on one descriptor at once: only one would get the error. */
export const syncDataLater = (fd: number, done: (error: Error | undefined) => void): void => {
  fdatasync(fd, (cause) => {
    if (cause) return done(syncError(cause))
    emptyDriveCache(fd)
    done(undefined)
  })
}

/** Closing the descriptor releases the POSIX locks of this process on the file. */
export const syncFile = (path: string): void => {
  const fd = openForSync(path)
  try {
    syncWith(fsyncSync, fd)
  } finally {
    closeSync(fd)
  }
}

/** The file system cannot sync a directory, like the shared folders of some virtual machines. No write has failed. */
const cannotSyncDirectories = (cause: unknown): boolean => ["EINVAL", "ENOTSUP"].includes(codeOf(cause))

/** Makes the names in a directory durable: those that were created, renamed or removed. */
export const syncDirectory = (path: string): void => {
  if (process.platform === "win32") return
  const fd = openSync(path, "r")
  try {
    syncWith(fsyncSync, fd)
  } catch (error) {
    if (!(error instanceof Error && cannotSyncDirectories(error.cause))) throw error
  } finally {
    closeSync(fd)
  }
}

/** The same on a thread of the runtime's pool. */
export const syncDirectoryLater = async (path: string): Promise<void> => {
  if (process.platform === "win32") return
  const fd = openSync(path, "r")
  try {
    const cause = await new Promise((done) => fsync(fd, done))
    if (!cause) emptyDriveCache(fd)
    else if (!cannotSyncDirectories(cause)) throw syncError(cause)
  } finally {
    closeSync(fd)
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
