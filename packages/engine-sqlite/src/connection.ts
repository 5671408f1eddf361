/** The settings of every connection to a store's file. Runs on the worker thread too, so it must not import Effect. */
import Database from "better-sqlite3"
import { busyTimeoutMs } from "./options.ts"

export const connect = (
  path: string,
  options: { readonly cacheBytes: number; readonly readonly: boolean }
): Database.Database => {
  const db = new Database(path, { readonly: options.readonly, fileMustExist: true, timeout: busyTimeoutMs })
  try {
    db.pragma(`cache_size = -${Math.ceil(options.cacheBytes / 1024)}`)
    if (options.readonly) return db
    // The worker thread runs the checkpoints. An automatic one would block the writer until it is done.
    db.pragma("wal_autocheckpoint = 0")
    // Commits are synced by `WriteAheadLog`. A checkpoint syncs the log before it writes pages to the file, and the file after that.
    db.pragma("synchronous = NORMAL")
    // On macOS these syncs reach the disk only with F_FULLFSYNC. Other systems ignore the setting.
    db.pragma("fullfsync = ON")
    db.pragma("checkpoint_fullfsync = ON")
    return db
  } catch (cause) {
    db.close()
    throw cause
  }
}
