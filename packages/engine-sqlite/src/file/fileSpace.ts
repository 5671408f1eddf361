/**
 * The free pages of a SQLite file, and the ways to reclaim them. Runs on the worker thread too, so it must not import
 * Effect.
 */

import { statfsSync, statSync } from "node:fs"
import type { Database } from "better-sqlite3"
import { busyTimeoutMs, mib, pageBytes } from "../contract/options.ts"
import { countedTransaction } from "./commitCounter.ts"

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

/** Tests lower these limits, to reach them with little data. */
export const spaceLimits = {
  /** Reclaiming less than this is not worth a thread and several syncs. */
  worthBytes: mib,
  /** A file up to this size is checked on the calling thread, because that is quicker than starting a worker thread. */
  checkedHereBytesMax: 2 * mib
}

/** The size of the volume that has this file. */
export const capacityOf = (path: string): number => {
  const { blocks, bsize } = statfsSync(path)
  return blocks * bsize
}

/**
 * True if enough of the file is free to justify shrinking it. A little free space is kept, because the next writes
 * would only make the file grow again.
 */
export const isWorthShrinking = ({ freeBytes, usedBytes }: FileSpace): boolean =>
  freeBytes > Math.max(spaceLimits.worthBytes, usedBytes / 4)

/** True if the write-ahead log should be truncated. SQLite leaves the log at the size of its largest transaction. */
export const isLogOversized = (path: string, { usedBytes }: FileSpace): boolean =>
  sizeOf(`${path}-wal`) > Math.max(spaceLimits.worthBytes, usedBytes / 8)

/**
 * True if a shrink step has dropped pages, but the file has not been truncated yet. This happens if the following
 * checkpoint has failed or was blocked by a reader.
 */
export const awaitsCheckpoint = (path: string, { freeBytes, usedBytes }: FileSpace): boolean =>
  sizeOf(path) > usedBytes + freeBytes && sizeOf(`${path}-wal`) > 0

/**
 * Bounds the work of one shrink step. SQLite searches its free list for each page that it drops, so a step drops fewer
 * pages if that list is long.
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
 * Rewrites a small file with VACUUM, and enables incremental vacuum for it.
 *
 * VACUUM cannot increment the commit counter, but it does increment the schema cookie in the first page. A preceding
 * commit therefore writes that page to the write-ahead log. A stale log that ends between the two commits can then be
 * recognized, because its cookie is older than the rewritten file's.
 */
export const vacuum = (db: Database): void => {
  countedTransaction(db, () => db.pragma(`user_version = ${Number(db.pragma("user_version", { simple: true }))}`))
  // Skip the pragma if the file is already incremental, because it would then make an extra commit.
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
