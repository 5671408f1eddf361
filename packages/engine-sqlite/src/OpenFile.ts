/**
 * The first connection to a store's file, which is also the last to close. It handles recovery after a crash, and the
 * final checkpoint.
 */
import { statSync } from "node:fs"
import { type ByteRange, lockDescriptor } from "@reefkv/disk"
import type { Database } from "better-sqlite3"
import { countCommit } from "./commitCounter.ts"
import { connect } from "./connection.ts"
import { type FileSchema, migrate } from "./migrate.ts"
import { isSyncFailure, WriteAheadLog } from "./WriteAheadLog.ts"

/** The bytes on which each connection has a shared lock: https://sqlite.org/walformat.html, section 2.3. */
const sharedBytes: ByteRange = { start: 0x4000_0002, length: 510 }
/** The byte of the `-shm` file whose shared lock says that the file is in use (`UNIX_SHM_DMS` in SQLite's os_unix.c). */
const inUseByte: ByteRange = { start: 128, length: 1 }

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
      this.keepLock(path, sharedBytes)
      // On macOS the lock would cover the whole file, in which SQLite needs exclusive ones.
      if (process.platform === "linux") this.keepLock(`${path}-shm`, inUseByte)
    } catch (cause) {
      this.close({ checkpoint: false })
      throw cause
    }
  }

  /**
   * The previous process may have ended between a commit and its sync, or because that sync failed. In the second case
   * the pages are only in the system's memory, and no sync writes them again. A checkpoint does write them again, into
   * the database file.
   */
  private rewriteOldLog(): void {
    this.db.pragma("wal_checkpoint(TRUNCATE)")
    this.wal.sync()
  }

  /**
   * Duplicates one of SQLite's POSIX locks, because copying the directory releases those. Without them, a SQLite tool
   * assumes that it is the only user: it resets the `-shm` file, and deletes the write-ahead log when it exits.
   */
  private keepLock(path: string, range: ByteRange): void {
    const lock = lockDescriptor(path, "shared", range)
    if (typeof lock === "object") this.releases.push(lock.release)
  }

  /**
   * All other connections must be closed. A checkpoint copies the write-ahead log into the file and deletes it. After a
   * failed sync a checkpoint is unsafe: it would trust the next sync, and does not check the pages that it reads. If a
   * sync of the checkpoint fails, the file is closed with its log, and that failure is thrown.
   */
  close({ checkpoint }: { readonly checkpoint: boolean }): void {
    const failure = checkpoint ? this.tryCheckpoint() : undefined
    this.wal.close()
    for (const release of this.releases.splice(0)) release()
    // SQLite runs the checkpoint when its last connection closes, unless that one is read-only.
    const last = checkpoint && failure === undefined ? undefined : this.openReader()
    // This also ends an open read transaction. A commit would do so too, but it throws if the file is corrupt.
    this.db.close()
    last?.close()
    if (failure !== undefined) throw failure
  }

  /** Returns a failed sync, which SQLite's own checkpoint at the close would hide. After any other failure SQLite keeps the log. */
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
