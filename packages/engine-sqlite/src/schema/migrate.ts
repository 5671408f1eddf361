/** Brings a file to the newest version with drizzle's migrator, in one transaction. A new file gets that version in one step. */
import type { Database } from "better-sqlite3"
import { DrizzleError } from "drizzle-orm"
import { BetterSQLiteSession } from "drizzle-orm/better-sqlite3/session"
import type { MigrationMeta } from "drizzle-orm/migrator"
import { dialect } from "../statements/text.ts"
import { noTables, statementsBetween } from "./definitions.ts"
import { fillFunctions, type Versions } from "./versions.ts"

export interface FileSchema {
  readonly name: "data.db" | "raft.db"
  readonly versions: Versions
}

export const migrate = (db: Database, { name, versions }: FileSchema): void => {
  const found = Number(db.pragma("user_version", { simple: true }))
  if (found === versions.length) return
  const statementsOf = (version: number): Array<string> => {
    if (version <= found || (found === 0 && version < versions.length)) return []
    const before = found === 0 ? noTables : versions[version - 2]!()
    // Older programs check this number, and refuse the file.
    return [...statementsBetween(before, versions[version - 1]!()), `PRAGMA user_version = ${version}`]
  }
  // The migrator records each in `__drizzle_migrations`, and runs those with a higher `folderMillis` than the last one there.
  const migrations = versions.map(
    (_, i): MigrationMeta => ({
      sql: statementsOf(i + 1),
      bps: true,
      folderMillis: i + 1,
      hash: name.replace(".db", `_${String(i + 1).padStart(4, "0")}`)
    })
  )
  if (found > 0) {
    for (const [functionName, fill] of Object.entries(fillFunctions))
      db.function(functionName, { deterministic: true, directOnly: true }, fill as (...row: Array<unknown>) => number)
  }
  let failure: unknown
  const session = new BetterSQLiteSession(db, dialect, undefined)
  const run = session.run.bind(session)
  // The first error says why. After a full disk SQLite has rolled back already, and the migrator's ROLLBACK fails too.
  session.run = (query) => {
    try {
      return run(query)
    } catch (error) {
      failure ??= error instanceof DrizzleError ? error.cause : error
      throw failure
    }
  }
  dialect.migrate(migrations, session)
}
