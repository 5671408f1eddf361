/**
 * Opens the SQLite file. By default it is an unnamed temporary file: SQLite creates it when its cache is full, and the
 * system frees it when it is closed or the process ends.
 */
import { createHash } from "node:crypto"
import Database from "better-sqlite3"
import type { FileCalls, FileOptions } from "../protocol.ts"
import { Reader } from "./Reader.ts"
import { Statements } from "./Statements.ts"
import { TableWriter } from "./TableWriter.ts"
import { sqlOfTables, type TableSql } from "./tableSql.ts"

const logBytesMax = 16 * 2 ** 20

/**
 * Sets up a kept file. A power loss can undo its last transactions, which the next comparison repairs. Throws unless the
 * file is new, or was made by the same SQL on the same SQLite. Another version could split words differently.
 */
const prepareKept = (statements: Statements, tables: ReadonlyArray<TableSql>): void => {
  const { db } = statements
  db.exec(`PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;
    PRAGMA journal_size_limit = ${logBytesMax}; PRAGMA main.secure_delete = ON`)
  const made = [statements.cell("SELECT sqlite_version()"), tables, tables.map(({ search }) => search?.triggers(0n))]
  const format = createHash("sha256").update(JSON.stringify(made)).digest().readInt32BE()
  if (statements.cell("SELECT count(*) FROM sqlite_schema") === 0) db.exec(`PRAGMA user_version = ${format}`)
  else if (statements.cell("PRAGMA user_version") !== format)
    throw Object.assign(new Error("another version of ReefKV or SQLite has made it"), { code: "SQLITE_NOTADB" })
}

export const openFile = (options: FileOptions): FileCalls => {
  const { keptPath, layouts, path = "" } = options
  const db = new Database(keptPath ?? path, { fileMustExist: keptPath !== undefined })
  const statements = new Statements(db)
  const tables = sqlOfTables(options)
  try {
    if (keptPath !== undefined) prepareKept(statements, tables)
    // Turn off durability, because any other file is never read again after a crash or a failed write.
    else db.exec("PRAGMA journal_mode = MEMORY; PRAGMA synchronous = OFF")
  } catch (error) {
    db.close()
    throw error
  }
  const writers = new Map(tables.map((sql) => [sql.layout.name, new TableWriter(statements, options, sql)]))
  const reader = new Reader(statements, layouts, () => [...writers.values()].flatMap((one) => one.unreadable))
  const write = <A>(table: string, change: (writer: TableWriter) => A): A => db.transaction(change)(writers.get(table)!)
  const retire = (table: string): void => {
    writers.get(table)!.retire()
    reader.forgetStatements()
  }
  return {
    open: () => void db.exec("PRAGMA user_version = 0"),
    create: (table) => {
      retire(table)
      write(table, (writer) => writer.create())
    },
    load: (table, page) => write(table, (writer) => writer.load(page)),
    finish: (table) => write(table, (writer) => writer.finish()),
    extendSearch: (table) => write(table, (writer) => writer.extendSearch()),
    apply: (table, page) => write(table, (writer) => writer.apply(page)),
    expire: (table, nowMs) => write(table, (writer) => writer.expire(nowMs)),
    retire,
    select: (bound) => reader.select(bound),
    close: () => void db.close()
  }
}
