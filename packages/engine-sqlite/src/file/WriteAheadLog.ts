/**
 * Syncs the write-ahead log of a SQLite file. With `synchronous = NORMAL` SQLite does not sync a commit, so that the store can
 * choose the time and the thread. Runs on the worker thread too, so it must not import Effect.
 */

import { closeSync } from "node:fs"
import { dirname } from "node:path"
import { codeOf, isSyncError, openForSync, syncData, syncDirectory } from "@reefkv/base"
import type { Database } from "better-sqlite3"
import { pageBytes } from "../contract/options.ts"
import { countCommit } from "./commitCounter.ts"
import { sizeOf, truncateLog } from "./fileSpace.ts"

export const walHeadBytes = 32
export const frameHeadBytes = 24
export const frameBytes = frameHeadBytes + pageBytes

/** True for a failed sync, by SQLite or by the store. The disk may have lost acknowledged data, whatever later syncs say. */
export const isSyncFailure = (cause: unknown): boolean =>
  isSyncError(cause) || ["SQLITE_IOERR_FSYNC", "SQLITE_IOERR_DIR_FSYNC"].includes(codeOf(cause))

/**
 * Restarts the write-ahead log with a commit that changes no data. SQLite restarts the log and syncs its new header in
 * the first commit after a checkpoint. So after this call, no commit syncs until the next checkpoint.
 *
 * Throws if a sync fails. Ignores other I/O errors, a full disk and another writer's lock: the next commit then
 * restarts the log.
 */
export const restartWal = (db: Database): void => {
  try {
    countCommit(db)
  } catch (cause) {
    if (isSyncFailure(cause) || !/^SQLITE_(FULL|BUSY|IOERR)/.test(codeOf(cause))) throw cause
  }
}

export class WriteAheadLog {
  private readonly path: string
  private fd: number | undefined

  /**
   * `path` is the path of the SQLite file. Each thread needs its own instance, because Deno does not share descriptors
   * between threads.
   */
  constructor(path: string) {
    this.path = `${path}-wal`
  }

  /**
   * Opens the log, and syncs its directory entry the first time. Call this before a transaction: SQLite also syncs the
   * directory at its first commit, but ignores a failure.
   */
  open(): number {
    if (this.fd === undefined) syncDirectory(dirname(this.path))
    this.fd ??= openForSync(this.path)
    return this.fd
  }

  /** Makes all commits durable. */
  sync(): void {
    syncData(this.open())
  }

  close(): void {
    if (this.fd !== undefined) closeSync(this.fd)
    this.fd = undefined
  }
}

/** Copies the log into the file without waiting. Returns false if a reader, such as a snapshot, has prevented that. */
export const checkpoint = (db: Database): boolean => {
  const [result] = db.pragma("wal_checkpoint(PASSIVE)") as [Record<"busy" | "checkpointed" | "log", number>]
  return result.busy === 0 && result.checkpointed === result.log
}

/**
 * Like `checkpoint`, but also empties a log whose only frame marks the store as open. Otherwise a copy of the running
 * store would contain that frame. If the closed store were later copied to the same directory, the stale log would
 * remain and prevent the copy from opening (walMisfit.ts). A longer log keeps its space for the next flush.
 */
export const checkpointFully = (db: Database): boolean => {
  if (!checkpoint(db)) return false
  const wal = `${db.name}-wal`
  if (sizeOf(wal) !== walHeadBytes + frameBytes) return true
  truncateLog(db)
  return sizeOf(wal) === 0
}
