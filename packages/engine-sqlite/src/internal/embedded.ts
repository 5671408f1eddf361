/**
 * Exports only what a running store needs. Unlike the main entry point, this one does not export the schema, and so
 * does not load drizzle.
 */

export { takeLock } from "../lockFile.ts"
export { checkLogPages } from "../log/checkLogPages.ts"
export { sharesOf } from "../options.ts"
export { peekSqlite } from "../peek.ts"
export { engineFactory, makeSqliteRaftLog, SqliteEngine, SqliteRaftLog } from "../store.ts"
