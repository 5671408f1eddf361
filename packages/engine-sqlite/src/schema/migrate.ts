/** Brings a file to the newest version with drizzle's migrator, in one transaction. A new file gets that version in one step. */
import type { Database } from "better-sqlite3"
import type { SQL } from "drizzle-orm"
import type { MigrationMeta } from "drizzle-orm/migrator"
import { dialect, textOf } from "../statements/text.ts"
import { noTables, statementsBetween } from "./definitions.ts"
import { fillFunctions, type Version, type Versions } from "./versions.ts"

export interface FileSchema {
  readonly name: "data.db" | "raft.db"
  readonly versions: Versions
}

/** An embedded store creates two files of one kind. */
const creations = new WeakMap<() => Version, string>()

const creationOf = (version: () => Version): string => {
  if (!creations.has(version)) creations.set(version, statementsBetween(noTables, version()).join(";"))
  return creations.get(version)!
}

export const migrate = (db: Database, { name, versions }: FileSchema): void => {
  const found = Number(db.pragma("user_version", { simple: true }))
  if (found === versions.length) return
  const scriptOf = (version: number): Array<string> => {
    if (version <= found || (found === 0 && version < versions.length)) return []
    const after = versions[version - 1]!
    const script = found === 0 ? creationOf(after) : statementsBetween(versions[version - 2]!(), after()).join(";")
    // Older programs check this number, and refuse the file.
    return [`${script}; PRAGMA user_version = ${version}`]
  }
  // The migrator records each in `__drizzle_migrations`, and runs those with a higher `folderMillis` than the last one there.
  const migrations = versions.map(
    (_, i): MigrationMeta => ({
      sql: scriptOf(i + 1),
      bps: false,
      folderMillis: i + 1,
      hash: name.replace(".db", `_${String(i + 1).padStart(4, "0")}`)
    })
  )
  if (found > 0) {
    for (const [functionName, fill] of Object.entries(fillFunctions))
      db.function(functionName, { deterministic: true, directOnly: true }, fill as (...row: Array<unknown>) => number)
  }
  dialect.migrate(migrations, sessionOf(db))
}

/** The two calls that the migrator makes. Drizzle's own session runs no scripts, and hides SQLite's errors in one of its own. */
const sessionOf = (db: Database) => {
  const session = {
    values: (query: SQL) => db.prepare(textOf(query)).raw().all(),
    run: (query: SQL) => {
      const text = textOf(query)
      // After some failures, a full disk for example, SQLite has rolled back already.
      if (text !== "ROLLBACK" || db.inTransaction) db.exec(text)
    }
  }
  return session as unknown as Parameters<typeof dialect.migrate>[1]
}
