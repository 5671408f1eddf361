/**
 * The first connection to a store's file, which is also the last to close. It handles recovery after a crash, and the
 * final checkpoint.
 */
import { statSync } from "node:fs"
import { type ByteRange, lockDescriptor } from "@reefkv/base"
import type { Database } from "better-sqlite3"
import { countCommit } from "./commitCounter.ts"
import { connect } from "./connection.ts"
import { type FileSchema, migrate } from "./migrate.ts"
import { isSyncFailure, WriteAheadLog } from "./WriteAheadLog.ts"

/** The bytes on which each connection has a shared lock: https://sqlite.org/walformat.html, section 2.3. */
const sharedBytes: ByteRange = { start: 0x4000_0002, length: 510 }
/** The byte of the `-shm` file whose shared lock says that the file is in use (`UNIX_SHM_DMS` in SQLite's os_unix.c). */
const inUseByte: ByteRange = { start: 128, length: 1 }

/**
 * Bun does not close the descriptors of a worker thread that ends, so `keepLock` outlasts such a thread. A thread
 * therefore keeps only the first of `sharedBytes`, which is enough to block an exclusive lock.
 */
const threadBytes: ByteRange = { start: sharedBytes.start, length: 1 }
const otherBytes: ByteRange = { start: sharedBytes.start + 1, length: sharedBytes.length - 1 }

export const isBunThread = (): boolean => typeof Bun !== "undefined" && !Bun.isMainThread

/**
 * True if a store or another program has the file open. False on a system that has no descriptor locks. The lock that
 * an ended thread has left behind counts only with `countsEndedThreads`.
 */
export const hasConnections = (path: string, { countsEndedThreads }: { countsEndedThreads: boolean }): boolean => {
  const lock = lockDescriptor(path, "exclusive", countsEndedThreads ? sharedBytes : otherBytes)
  if (typeof lock === "object") lock.release()
  return lock === "held"
}

const hasLog = (path: string): boolean => (statSync(`${path}-wal`, { throwIfNoEntry: false })?.size ?? 0) > 0

export class OpenFile {
  readonly db: Database
  readonly wal: WriteAheadLog
  private readonly path: string
  private readonly releases: Array<() => void> = []

  /** Opens and migrates the file. The caller holds the lock file. */
  constructor(path: string, schema: FileSchema, cacheBytes: number) {
    this.path = path
    const hasOldLog = hasLog(path)
    this.db = connect(path, { cacheBytes, readonly: false })
    this.wal = new WriteAheadLog(path)
    try {
      this.db.pragma("journal_mode = WAL")
      if (hasOldLog) this.rewriteOldLog()
      migrate(this.db, schema, countCommit)
      this.keepLock(path, isBunThread() ? threadBytes : sharedBytes)
      // Linux only: on macOS this lock would cover the whole `-shm` file, and block SQLite's own exclusive locks.
      if (process.platform === "linux") this.keepLock(`${path}-shm`, inUseByte)
    } catch (cause) {
      this.close({ checkpoint: false })
      throw cause
    }
  }

  /**
   * Makes the write-ahead log of the previous process durable. That process may have ended between a commit and its
   * sync, or because the sync failed. After a failed sync the pages exist only in the OS page cache, and another sync
   * would not write them. A checkpoint does write them again, into the database file.
   */
  private rewriteOldLog(): void {
    this.db.pragma("wal_checkpoint(TRUNCATE)")
    this.wal.sync()
  }

  /**
   * Duplicates one of SQLite's POSIX locks with a descriptor lock, because a process loses its POSIX locks when it
   * copies the directory. Without the locks, an external SQLite tool assumes that it is the only user: it resets the
   * `-shm` file, and deletes the write-ahead log when it exits.
   */
  private keepLock(path: string, range: ByteRange): void {
    const lock = lockDescriptor(path, "shared", range)
    if (typeof lock === "object") this.releases.push(lock.release)
  }

  /**
   * Closes the file. All other connections must already be closed. With `checkpoint`, the write-ahead log is copied
   * into the file and deleted.
   *
   * Do not request a checkpoint after a failed sync: it would trust the next sync, and does not verify the pages that
   * it reads. If a sync fails during the checkpoint, the log is kept, the file is closed, and the error is thrown.
   */
  close({ checkpoint }: { readonly checkpoint: boolean }): void {
    const failure = checkpoint ? this.tryCheckpoint() : undefined
    this.wal.close()
    for (const release of this.releases.splice(0)) release()
    // SQLite runs a checkpoint when the last connection closes, unless that connection is read-only. To skip the
    // checkpoint, open a read-only connection and close it last.
    const last = checkpoint && failure === undefined ? undefined : this.openReader()
    // This also ends an open read transaction. A commit would do so too, but it throws if the file is corrupt.
    this.db.close()
    last?.close()
    if (failure !== undefined) throw failure
  }

  /**
   * Runs a checkpoint, and returns the error if a sync fails. SQLite's automatic checkpoint on close would hide that
   * error. Other errors are ignored, because SQLite then keeps the log.
   */
  private tryCheckpoint(): unknown {
    try {
      if (this.db.inTransaction) this.db.exec("ROLLBACK")
      if (hasLog(this.path)) this.db.pragma("wal_checkpoint(PASSIVE)")
      return undefined
    } catch (cause) {
      return isSyncFailure(cause) ? cause : undefined
    }
  }

  private openReader(): Database | undefined {
    let reader: Database | undefined
    try {
      reader = connect(this.path, { cacheBytes: 0, readonly: true })
      reader.pragma("user_version")
    } catch {
      // The file must be closed even if it cannot be read any more. The journal stays.
    }
    return reader
  }
}
