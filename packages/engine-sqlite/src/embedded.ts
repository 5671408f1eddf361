/**
 * Exports only what a running store needs. Unlike the main entry point, this one does not export the schema, and so
 * does not load drizzle.
 */

export { sharesOf } from "./contract/options.ts"
export { peekSqlite } from "./directory/peek.ts"
export { checkLogPages } from "./directory/storeDirectory.ts"
export { takeLock, takeMarkedLock } from "./lock/lockFile.ts"
export { engineFactory, makeSqliteRaftLog, SqliteEngine, SqliteRaftLog } from "./store/store.ts"
