/**
 * Generates the SQL that `migrate.ts` runs: the migration between each pair of versions, and the statements with which
 * drizzle's migrator records a migration.
 */
import type { SQL } from "drizzle-orm"
import type { FileSchema, Migrations } from "../file/migrate.ts"
import { noTables, statementsBetween } from "./definitions.ts"
import { dialect, sqlText } from "./text.ts"
import type { Versions } from "./versions.ts"

/** The statements with which the migrator records `count` migrations in a file that has none. */
const recordingOf = (name: FileSchema["name"], count: number): ReadonlyArray<string> => {
  const texts: Array<string> = []
  const note = (query: SQL) => {
    texts.push(sqlText(query).trim().replace(/\s+/g, " "))
    return []
  }
  const migrations = Array.from({ length: count }, (_, i) => ({
    sql: [],
    bps: false,
    folderMillis: i + 1,
    hash: name.replace(".db", `_${String(i + 1).padStart(4, "0")}`)
  }))
  // A stub session is enough, because the migrator calls only `run` and `values`.
  dialect.migrate(migrations, { run: note, values: note } as unknown as Parameters<typeof dialect.migrate>[1])
  return texts.filter((text) => text !== "BEGIN" && text !== "COMMIT")
}

export const migrationsOf = (name: FileSchema["name"], versions: Versions): Migrations => {
  const all = versions.map((version) => version())
  const [createRecords, lastRecord, ...records] = recordingOf(name, all.length)
  if (createRecords === undefined || lastRecord === undefined || records.length !== all.length) {
    throw new Error("drizzle's migrator runs other statements than migrate.ts expects")
  }
  const first = Math.max(
    0,
    all.findLastIndex((version) => version.needsConversion)
  )
  // A file without a version is created in one step, so the oldest version that is opened needs no script.
  const scriptOf = (i: number): string => (i <= first ? "" : statementsBetween(all[i - 1]!, all[i]!).join(";"))
  return {
    oldest: first + 1,
    createRecords,
    lastRecord,
    create: statementsBetween(noTables, all.at(-1)!).join(";"),
    versions: records.map((record, i) => ({ script: scriptOf(i), record }))
  }
}
