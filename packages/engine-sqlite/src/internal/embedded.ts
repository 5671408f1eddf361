/** What a running store needs. The main entry also exports the schema, and so loads drizzle. */

export { takeLock } from "../lockFile.ts"
export { checkLogPages } from "../log/checkLogPages.ts"
export { sharesOf } from "../options.ts"
export { peekSqlite } from "../peek.ts"
export { engineFactory, makeSqliteRaftLog, SqliteEngine, SqliteRaftLog } from "../store.ts"
