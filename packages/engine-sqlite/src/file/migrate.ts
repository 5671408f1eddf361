/**
 * Brings a file to the newest version in one transaction, with SQL that drizzle has generated. A new file is created at
 * that version directly.
 */

import type { Database } from "better-sqlite3"
import { fillFunctions } from "./fillFunctions.ts"

/** The SQL for one kind of file: see `schema/migrations.ts`. */
export interface Migrations {
  /** The oldest version that the scripts can migrate. */
  readonly oldest: number
  /** Creates the table in which drizzle's migrator records the migrations, if it is absent. */
  readonly createRecords: string
  /** Selects the record of the last applied migration. Its third column is the version. */
  readonly lastRecord: string
  /** Creates the newest version in an empty file. */
  readonly create: string
  /** For each version from 1 on: the script that migrates to it, and the statement that records the migration. */
  readonly versions: ReadonlyArray<{ readonly script: string; readonly record: string }>
}

export interface FileSchema {
  readonly name: "data.db" | "raft.db"
  readonly migrations: Migrations
}

export const migrate = (db: Database, { migrations }: FileSchema, beforeCommit?: (db: Database) => void): void => {
  const { create, createRecords, lastRecord, oldest, versions } = migrations
  const found = Number(db.pragma("user_version", { simple: true }))
  if (found === versions.length) return
  if (found > 0) {
    if (found < oldest) throw new Error(`${db.name} has version ${found}, which needs a conversion`)
    for (const [functionName, fill] of Object.entries(fillFunctions))
      db.function(functionName, { deterministic: true, directOnly: true }, fill as (...row: Array<unknown>) => number)
  }
  db.exec("BEGIN")
  try {
    db.exec(createRecords)
    const recorded = Number(db.prepare<[], ReadonlyArray<unknown>>(lastRecord).raw().get()?.[2] ?? 0)
    for (const script of found === 0 ? [create] : versions.slice(found).map(({ script }) => script)) db.exec(script)
    for (const { record } of versions.slice(recorded)) db.exec(record)
    beforeCommit?.(db)
    // Older releases check `user_version`, and refuse a file whose version they do not know.
    db.exec(`PRAGMA user_version = ${versions.length}; COMMIT`)
  } finally {
    // After some failures, a full disk for example, SQLite has rolled back already.
    if (db.inTransaction) db.exec("ROLLBACK")
  }
}
