/**
 * Writes rows straight into `data.db` of a store that is closed, without journal and memtables. It is fastest for ascending keys.
 * All writes between two commits are one transaction of SQLite.
 */

import { type ColumnFamily, perFamily, rowSum } from "@reefkv/engine"
import type { Database } from "better-sqlite3"
import { usualCacheBytes } from "../contract/options.ts"
import { columnsPerRow, DigestedRows, putsAtOnce } from "../digest/DigestedRows.ts"
import type { RunningDigest } from "../digest/RunningDigest.ts"
import { OpenFile } from "../file/OpenFile.ts"
import { getValue, rowSums, rowsFrom } from "../generated/statements.ts"
import { dataRole, filePath } from "../info/storeFile.ts"
import { removeDraft } from "../worker/Draft.ts"
import { writerStatements } from "../worker/writerStatements.ts"
import { openDirectory } from "./storeDirectory.ts"

/** The fraction of the store's cache budget that the load uses for SQLite's page cache. */
const cacheShare = 1 / 6
const firstKey = Buffer.alloc(0)
const noLimit = -1

const openFamily = (db: Database, written: DigestedRows, cf: ColumnFamily) => {
  const getOne = db.prepare<[Uint8Array], Uint8Array>(getValue(cf)).pluck()
  const stored = db.prepare<[Uint8Array], [key: Uint8Array, sum: number, value: Uint8Array]>(rowsFrom(cf)).raw()
  let columns: Array<Uint8Array | number> = []
  let run: { readonly start: Uint8Array; rows: number; sum: number } | undefined
  return {
    /** The row may be buffered until the end of `write`. */
    put: (key: Uint8Array, value: Uint8Array): void => {
      const sum = rowSum(key, value)
      run ??= { start: key, rows: 0, sum: 0 }
      run.rows++
      run.sum = (run.sum + sum) >>> 0
      if (columns.push(key, sum, value) < putsAtOnce * columnsPerRow) return
      const full = columns
      columns = []
      written.put(cf, full)
    },
    delete: (key: Uint8Array): void => written.delete(cf, key),
    deleteRange: (start: Uint8Array, end: Uint8Array): void => written.deleteRange({ cf, start, end }),
    get: (key: Uint8Array): Uint8Array | undefined => getOne.get(key),
    rowsFrom: (start: Uint8Array) => stored.iterate(start),
    clear: (): void => written.deleteRange({ cf, start: firstKey, end: undefined }),
    beginRun: (): void => {
      run = undefined
    },
    /**
     * Reads back the rows that this transaction has put, and compares their number and checksum with what was written.
     * The keys must have been put in ascending order, with no other rows between them.
     */
    isAsWritten: (): boolean => {
      if (run === undefined) return true
      let [rows, sum] = [0, 0]
      for (const [key, , value] of stored.iterate(run.start)) {
        sum = (sum + rowSum(key, value)) >>> 0
        if (++rows === run.rows) break
      }
      return rows === run.rows && sum === run.sum
    },
    flush: (): void => {
      while (columns.length > 0) written.put(cf, columns.splice(0, columnsPerRow))
    }
  }
}

export type LoadedFamilies = Readonly<Record<ColumnFamily, ReturnType<typeof openFamily>>>

export class BulkLoad {
  private readonly file: OpenFile
  private readonly release: () => void
  private readonly families: LoadedFamilies
  private readonly digest: RunningDigest

  constructor(directory: string, storeCacheBytes?: number) {
    const { memtables, release } = openDirectory(directory, [dataRole])
    this.release = release
    try {
      if (memtables.length > 0) throw new Error("the store could not write its journal to data.db when it closed")
      // A load does not change `last_batch`, so a draft would still fit, and replace the file without the loaded rows.
      // `write` syncs the directory before the first commit.
      removeDraft(filePath(directory, dataRole))
      this.file = new OpenFile(
        filePath(directory, dataRole),
        dataRole,
        (storeCacheBytes ?? usualCacheBytes) * cacheShare
      )
    } catch (cause) {
      release()
      throw cause
    }
    const rows = new DigestedRows(this.file.db, writerStatements())
    this.digest = rows.digest
    this.families = perFamily((cf) => openFamily(this.file.db, rows, cf))
  }

  /**
   * Runs `change` in the current transaction, and begins a transaction if none is open. `change` must call `flush`
   * before it reads or deletes a key that it has put. If `write` throws, the caller must close the load.
   */
  write<A>(change: (families: LoadedFamilies) => A): A {
    const { db, wal } = this.file
    wal.open()
    if (!db.inTransaction) {
      this.digest.begin()
      for (const family of Object.values(this.families)) family.beginRun()
    }
    const result = change(this.families)
    for (const family of Object.values(this.families)) family.flush()
    return result
  }

  count(cf: ColumnFamily): number {
    return Number(this.file.db.prepare(rowSums(cf, false)).pluck().get(firstKey, noLimit))
  }

  /** The writes are durable on return. */
  commit(): void {
    const { db, wal } = this.file
    if (!db.inTransaction) return
    this.digest.commitLoaded()
    wal.sync()
    db.pragma("wal_checkpoint(PASSIVE)")
  }

  rollback(): void {
    this.digest.rollback()
  }

  /**
   * Closes the file and discards the writes since the last commit. After a failure, pass `checkpoint: false`: see
   * `OpenFile.close`.
   */
  close(options: { readonly checkpoint: boolean }): void {
    let checkpoint = false
    try {
      if (options.checkpoint) {
        this.digest.rollback()
        this.digest.endLoad()
        checkpoint = true
      }
    } finally {
      try {
        this.file.close({ checkpoint })
      } finally {
        this.release()
      }
    }
  }
}
