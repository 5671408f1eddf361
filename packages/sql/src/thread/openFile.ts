/**
 * Opens the SQLite file. By default it is an unnamed temporary file: SQLite creates it when its cache is full, and the
 * system frees it when it is closed or the process ends. So no stale, shared or half-written file is ever left behind.
 */
import Database from "better-sqlite3"
import { folded, quoted, reservedNamesOf } from "../names.ts"
import type { FileCalls, FileOptions, Layout } from "../protocol.ts"
import { Reader } from "./Reader.ts"
import { TableWriter } from "./TableWriter.ts"
import type { NewName } from "./tableSql.ts"

/**
 * Returns a generator of unused names for indexes and helper tables. It is needed because tables and indexes share one
 * namespace, and a collection can have any name.
 */
const namesBeside = (layouts: ReadonlyArray<Layout>): NewName => {
  const taken = new Set(layouts.flatMap(reservedNamesOf).map(folded))
  return (wanted) => {
    const allowed = wanted.replace(/^sqlite_/i, "_$&")
    let name = allowed
    for (let number = 2; taken.has(folded(name)); number++) name = `${allowed}_${number}`
    taken.add(folded(name))
    return quoted(name)
  }
}

export const openFile = (options: FileOptions): FileCalls => {
  const { layouts, path = "" } = options
  const db = new Database(path)
  // Turn off durability, because the file is never read again after a crash or a failed write.
  db.exec("PRAGMA journal_mode = MEMORY; PRAGMA synchronous = OFF")
  const newName = namesBeside(layouts)
  const writers = new Map(layouts.map((layout) => [layout.name, new TableWriter(db, options, layout, newName)]))
  const reader = new Reader(db, layouts)
  const write = <A>(table: string, change: (writer: TableWriter) => A): A => db.transaction(change)(writers.get(table)!)
  return {
    open: () => void db.exec("PRAGMA user_version = 0"),
    create: (table) => write(table, (writer) => writer.create()),
    load: (table, page) => write(table, (writer) => writer.load(page)),
    finish: (table) => write(table, (writer) => writer.finish()),
    apply: (table, page) => write(table, (writer) => writer.apply(page)),
    expire: (table, nowMs) => write(table, (writer) => writer.expire(nowMs)),
    drop: (table) => write(table, (writer) => writer.drop()),
    select: (statements) => reader.select(statements),
    close: () => void db.close()
  }
}
