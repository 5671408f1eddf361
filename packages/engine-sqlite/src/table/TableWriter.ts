/**
 * Writes a table to the SQLite file, in transactions of several calls: first the deleted ranges of a column family, then its
 * entries in key order. Runs on the worker thread, so it must not import Effect: that takes 16 MB for each thread.
 */

import type { ColumnFamily, WriteOp } from "@reefkv/engine"
import { isBytes } from "@reefkv/engine"
import { isSumOfKey, rowSum } from "@reefkv/engine/checksum"
import type { Database, Statement } from "better-sqlite3"
import { defaults } from "../options.ts"
import type { WriteAheadLog } from "../WriteAheadLog.ts"

/** Puts that are one statement. A call of the binding takes as long as SQLite needs for a row. */
export const putsAtOnce = 32

interface FamilyStatements {
  readonly puts: Statement<Array<Uint8Array | number>>
  readonly put: Statement<[Uint8Array, number, Uint8Array]>
  readonly delete: Statement<[Uint8Array]>
  readonly deleteRange: Statement<[Uint8Array, Uint8Array]>
  readonly deleteFrom: Statement<[Uint8Array]>
  /** The last row below a key, and the first row at or after it. */
  readonly below: Statement<[Uint8Array], KeyRow>
  readonly above: Statement<[Uint8Array], KeyRow>
}

interface KeyRow {
  readonly key: Uint8Array
  readonly sum: number
}

/** The SQL of statements/data.ts. */
export interface WriterStatements {
  readonly families: Readonly<Record<ColumnFamily, Readonly<Record<keyof FamilyStatements, string>>>>
  readonly setInfo: string
  readonly copyFile: string
}

const prepareFamily = (db: Database, texts: WriterStatements["families"][ColumnFamily]): FamilyStatements => ({
  puts: db.prepare(texts.puts),
  put: db.prepare(texts.put),
  delete: db.prepare(texts.delete),
  deleteRange: db.prepare(texts.deleteRange),
  deleteFrom: db.prepare(texts.deleteFrom),
  below: db.prepare(texts.below),
  above: db.prepare(texts.above)
})

/** A corrupt key could end the deletion of a range early, so that rows of the range would remain. */
const assertRight = (row: KeyRow | undefined): void => {
  if (row === undefined || (isBytes(row.key) && isSumOfKey(row.sum, row.key))) return
  throw Object.assign(new Error("a key is corrupt: its checksum does not match"), { code: "SQLITE_CORRUPT" })
}

export class TableWriter {
  private readonly db: Database
  private readonly wal: WriteAheadLog
  private readonly statements: Record<ColumnFamily, FamilyStatements>
  private readonly setInfo: Statement<[string, string]>

  constructor(db: Database, wal: WriteAheadLog, { families, setInfo }: WriterStatements) {
    this.db = db
    this.wal = wal
    // The log grows while an old snapshot is open. SQLite truncates it when it begins the log again.
    db.pragma(`journal_size_limit = ${defaults.walBytesMax}`)
    this.statements = {
      default: prepareFamily(db, families.default),
      lock: prepareFamily(db, families.lock),
      write: prepareFamily(db, families.write),
      raft: prepareFamily(db, families.raft),
      raw: prepareFamily(db, families.raw),
      raw_lock: prepareFamily(db, families.raw_lock),
      raw_write: prepareFamily(db, families.raw_write)
    }
    this.setInfo = db.prepare(setInfo)
  }

  /** If this or a commit throws, the caller must call `rollback`. */
  write(ops: ReadonlyArray<WriteOp>, isFirst: boolean): void {
    this.wal.open()
    if (isFirst) this.db.exec("BEGIN IMMEDIATE")
    else this.assertBegun()
    for (let from = 0; from < ops.length; from += putsAtOnce) {
      const some = ops.slice(from, from + putsAtOnce)
      if (!this.putAll(some)) for (const op of some) this.apply(op)
    }
  }

  /** Does nothing and returns false, unless these are `putsAtOnce` puts of one column family. */
  private putAll(ops: ReadonlyArray<WriteOp>): boolean {
    const { cf } = ops[0]!
    if (ops.length < putsAtOnce || !ops.every((op) => op.type === "put") || ops.some((op) => op.cf !== cf)) return false
    const columns: Array<Uint8Array | number> = []
    for (const { key, value } of ops) columns.push(key, rowSum(key, value), value)
    this.statements[cf].puts.run(...columns)
    return true
  }

  /**
   * Commits what is written of a table, copies it from the write-ahead log into the file, and begins the next transaction. From then
   * on the file is only right together with the journal up to `lastBatch`, which must be durable.
   */
  commitPart(lastBatch: number): void {
    this.setInfo.run("needed_batch", String(lastBatch))
    this.db.exec("COMMIT")
    // The checkpoint does not sync while a snapshot holds it back.
    this.wal.sync()
    this.db.pragma("wal_checkpoint(PASSIVE)")
    this.db.exec("BEGIN IMMEDIATE")
  }

  /** Commits and syncs. `lastBatch` is the number of the last batch that the file has afterwards. */
  commit(lastBatch: number): void {
    this.assertBegun()
    this.setInfo.run("last_batch", String(lastBatch))
    this.db.exec("COMMIT")
    this.wal.sync()
  }

  rollback(): void {
    // After some failures SQLite has already rolled back.
    if (this.db.inTransaction) this.db.exec("ROLLBACK")
  }

  private apply(op: WriteOp): void {
    const family = this.statements[op.cf]
    switch (op.type) {
      case "put":
        family.put.run(op.key, rowSum(op.key, op.value), op.value)
        return
      case "delete":
        family.delete.run(op.key)
        return
      case "deleteRange":
        family.deleteRange.run(op.start, op.end)
        assertRight(family.below.get(op.start))
        assertRight(family.above.get(op.end))
        return
      case "deleteFrom":
        family.deleteFrom.run(op.start)
        assertRight(family.below.get(op.start))
        return
    }
  }

  /** After the failure of a piece the later ones arrive nevertheless. They must not be written without it. */
  private assertBegun(): void {
    if (this.db.inTransaction) return
    throw Object.assign(new Error("an earlier part of the table was not written"), { code: "SQLITE_ABORT" })
  }
}
