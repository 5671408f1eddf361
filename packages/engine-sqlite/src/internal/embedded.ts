/**
 * Exports only what a running store needs. Unlike the main entry point, this one does not export the schema, and so
 * does not load drizzle.
 */

export { sharesOf } from "../contract/options.ts"
export { peekSqlite } from "../directory/peek.ts"
export { takeLock } from "../lock/lockFile.ts"
export { checkLogPages } from "../log/checkLogPages.ts"
export { engineFactory, makeSqliteRaftLog, SqliteEngine, SqliteRaftLog } from "../store/store.ts"
