/**
 * The free pages of a SQLite file, and the ways to reclaim them. Runs on the worker thread too, so it must not import
 * Effect.
 */

import { statfsSync, statSync } from "node:fs"
import type { Database } from "better-sqlite3"
import { countedTransaction } from "../commitCounter.ts"
import { busyTimeoutMs, pageBytes } from "../options.ts"

const mib = 1024 * 1024

export interface FileSpace {
  readonly usedBytes: number
  readonly freeBytes: number
  /**
   * True with `auto_vacuum = INCREMENTAL`: SQLite can move pages. Enabling this setting requires a rewrite of the file.
   */
  readonly isIncremental: boolean
}

export const spaceOf = (db: Database): FileSpace => {
  const number = (name: string) => Number(db.pragma(name, { simple: true }))
  const free = number("freelist_count")
  return {
    usedBytes: (number("page_count") - free) * pageBytes,
    freeBytes: free * pageBytes,
    isIncremental: number("auto_vacuum") === 2
  }
}

export const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0

export const sizeWithLog = (path: string): number => sizeOf(path) + sizeOf(`${path}-wal`)

/** Checking a smaller file takes less of the calling thread's time than starting another thread. */
export const checkedHereBytesMax = 2 * mib

/** The size of the volume that has this file. */
export const capacityOf = (path: string): number => {
  const { blocks, bsize } = statfsSync(path)
  return blocks * bsize
}

/** Reclaiming less than this is not worth a thread and several syncs. */
export const worthBytes = mib

/** A few free pages stay, because the next writes would make the file grow again. */
export const isWorthShrinking = ({ freeBytes, usedBytes }: FileSpace): boolean =>
  freeBytes > Math.max(worthBytes, usedBytes / 4)

/** A write-ahead log keeps the size of its largest transaction. */
export const isLogOversized = (path: string, { usedBytes }: FileSpace): boolean =>
  sizeOf(`${path}-wal`) > Math.max(worthBytes, usedBytes / 8)

/**
 * True if the file has dropped pages, but still has their space, because the checkpoint after that step has failed or a
 * reader has held it back.
 */
export const awaitsCheckpoint = (path: string, { freeBytes, usedBytes }: FileSpace): boolean =>
  sizeOf(path) > usedBytes + freeBytes && sizeOf(`${path}-wal`) > 0

/**
 * SQLite searches its list of free pages for each page that it drops. So a step drops fewer pages if that list is long.
 */
const searchedPagesMax = 2 ** 27
const stepPagesMin = 16

/** Moves up to `bytes` from the end of the file into free pages. The file shrinks at the next checkpoint. */
export const shrink = (db: Database, bytes: number): void => {
  const affordable = searchedPagesMax / Math.max(1, spaceOf(db).freeBytes / pageBytes)
  const pages = Math.floor(Math.max(stepPagesMin, Math.min(bytes / pageBytes, affordable)))
  countedTransaction(db, () => db.exec(`PRAGMA incremental_vacuum(${pages})`))
}

/**
 * Rewrites a file with little data, in one transaction, and makes it incremental. That transaction cannot raise the commit
 * counter, but it raises the schema cookie in the first page. So the commit before it writes that page, and a log that ends
 * between the two has an older cookie than the rewritten file.
 */
export const vacuum = (db: Database): void => {
  countedTransaction(db, () => db.pragma(`user_version = ${Number(db.pragma("user_version", { simple: true }))}`))
  // In a file that is incremental already, this setting would be a commit of its own.
  if (!spaceOf(db).isIncremental) db.pragma("auto_vacuum = INCREMENTAL")
  db.exec("VACUUM")
}

/** Empties the write-ahead log, unless a reader needs it. */
export const truncateLog = (db: Database): void => {
  db.pragma("busy_timeout = 0")
  try {
    db.pragma("wal_checkpoint(TRUNCATE)")
  } finally {
    db.pragma(`busy_timeout = ${busyTimeoutMs}`)
  }
}
