/**
 * Writes a memtable to the SQLite file, in transactions of several calls: first the deleted ranges of a column family, then its
 * entries in key order. Runs on the worker thread, so it must not import Effect: that takes 16 MB for each thread.
 */

import type { ColumnFamily, WriteOp } from "@reefkv/engine"
import { isBytes } from "@reefkv/engine"
import { isSumOfKey, rowSum } from "@reefkv/engine/checksum"
import type { Database, Statement } from "better-sqlite3"
import { walBytesOf } from "../options.ts"
import { capacityOf } from "../space/fileSpace.ts"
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

/** Prepared when they are needed. */
type RareStatement = "sumsOfRange" | "sumsFrom" | "rowsFrom"
type Sums = readonly [rows: number, bytes: number | null, last: unknown]

/** Deleted ranges with more than this go in steps, so that the write-ahead log stays small. Long values are not written to it. */
const clearRowsMax = 8192
const clearBytesMax = 64 * 1024 * 1024

/** The SQL of queries/data.ts. */
export interface WriterStatements {
  readonly families: Readonly<Record<ColumnFamily, Readonly<Record<keyof FamilyStatements | RareStatement, string>>>>
  readonly allInfo: string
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

export class MemTableWriter {
  private readonly db: Database
  private readonly wal: WriteAheadLog
  private readonly statements: Record<ColumnFamily, FamilyStatements>
  private readonly texts: WriterStatements["families"]
  private readonly setInfo: Statement<[string, string]>

  constructor(db: Database, wal: WriteAheadLog, { families, setInfo }: WriterStatements) {
    this.db = db
    this.wal = wal
    this.texts = families
    // The log grows while an old snapshot is open. SQLite truncates it when it begins the log again.
    db.pragma(`journal_size_limit = ${walBytesOf(capacityOf(db.name))}`)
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

  /**
   * If the deleted ranges `ops` have many rows, commits the deletion of the first ones as a part of their memtable (`commitPart`), and
   * returns true. Otherwise changes nothing.
   */
  clearSome(ops: ReadonlyArray<WriteOp>, lastBatch: number): boolean {
    const step = this.firstOf(ops)
    if (step === undefined) return false
    this.write(step, true)
    this.setInfo.run("needed_batch", String(lastBatch))
    this.db.exec("COMMIT")
    this.wal.sync()
    return true
  }

  private firstOf(ops: ReadonlyArray<WriteOp>): ReadonlyArray<WriteOp> | undefined {
    const left = { rows: clearRowsMax, bytes: clearBytesMax }
    for (const [i, op] of ops.entries()) {
      if (op.type !== "deleteRange" && op.type !== "deleteFrom") continue
      const { cf, start } = op
      const [text, ends] =
        op.type === "deleteRange" ? (["sumsOfRange", [op.end]] as const) : (["sumsFrom", []] as const)
      const sums = this.db.prepare<Array<Uint8Array | number>, Sums>(this.texts[cf][text]).raw()
      let [rows, bytes, last] = sums.get(start, ...ends, left.rows)!
      if (rows < left.rows && (bytes ?? 0) < left.bytes) {
        left.rows -= rows
        left.bytes -= bytes ?? 0
        continue
      }
      if (bytes! > left.bytes) [, , last] = sums.get(start, ...ends, Math.ceil((rows * left.bytes) / bytes!))!
      // A corrupt key is left to the deletion of the whole range. It could make steps that never end.
      const isInside = (key: Uint8Array) =>
        Buffer.compare(key, start) >= 0 && ends.every((end) => Buffer.compare(key, end) < 0)
      if (!(last instanceof Uint8Array && isInside(last))) return undefined
      return [...ops.slice(0, i), { type: "deleteRange", cf, start, end: Buffer.concat([last, Buffer.of(0)]) }]
    }
    return undefined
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
   * Commits what is written of a memtable, copies it from the write-ahead log into the file, and begins the next transaction. From then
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
    throw Object.assign(new Error("an earlier part of the memtable was not written"), { code: "SQLITE_ABORT" })
  }
}
