/** The settings of every connection to a store's file. Runs on the worker thread too, so it must not import Effect. */
import { existsSync, statSync } from "node:fs"
import { dirname } from "node:path"
import { ensureFile } from "@reefkv/base"
import Database from "better-sqlite3"
import { busyTimeoutMs } from "../contract/options.ts"

/**
 * Creates the `-wal` and `-shm` files in a directory that a Unix group shares. Call it before each connection. SQLite
 * gives these files the mode of the database, but copies the owner and the group only if it runs as root. The files
 * would otherwise get their creator's primary group, which locks the other users out.
 */
export const prepareLogFiles = (path: string): void => {
  if (process.platform === "win32" || !existsSync(path) || (statSync(dirname(path)).mode & 0o020) === 0) return
  for (const suffix of ["-wal", "-shm"]) ensureFile(path + suffix)
}

export const connect = (
  path: string,
  options: { readonly cacheBytes: number; readonly readonly: boolean }
): Database.Database => {
  prepareLogFiles(path)
  const db = new Database(path, { readonly: options.readonly, fileMustExist: true, timeout: busyTimeoutMs })
  try {
    db.pragma(`cache_size = -${Math.ceil(options.cacheBytes / 1024)}`)
    // Keep temporary data in memory. Statement journals and VACUUM would otherwise use the system's temporary
    // directory, which a container may not have.
    db.pragma("temp_store = MEMORY")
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

export type RowStatement<Row> = Database.Statement<Array<Uint8Array | number>, Row>

/**
 * Prepares a statement that returns rows as arrays. The compiler cannot check `Row`, because the library has types only
 * for rows as objects. The caller derives `Row` from the query and the column types of the STRICT tables.
 */
export const prepareRows = <Row>(db: Database.Database, text: string): RowStatement<Row> =>
  db.prepare<Array<Uint8Array | number>, Row>(text).raw()
