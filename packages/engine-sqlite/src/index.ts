/** The engine and the Raft log on SQLite. An embedded store loads the smaller entry `./embedded`. */

export { defaults, type SqliteOptions } from "./contract/options.ts"
export { BulkLoad, type LoadedFamilies } from "./directory/BulkLoad.ts"
export { peekSqlite } from "./directory/peek.ts"
export { addRaftLog } from "./directory/storeDirectory.ts"
export { Journal, type JournalMemTable, type JournalSegment, readJournal } from "./journal/Journal.ts"
export { journalPath, removeJournal } from "./journal/JournalFiles.ts"
export { removeJournalMark } from "./journal/JournalMark.ts"
export { readOps } from "./journal/opsCodec.ts"
export { lockForReading, lockMarkerForReading, takeLock, takeMarkedLock } from "./lock/lockFile.ts"
export type { SqliteRaftLogHandle } from "./log/SqliteRaftLog.ts"
export { sqliteRemains } from "./salvage/data.ts"
export { batchesAfter } from "./salvage/journals.ts"
export { logRemains, wasLeftOpen } from "./salvage/log.ts"
export type { Finding, Mismatch, Remains } from "./salvage/Remains.ts"
export { readFileSectors } from "./salvage/sectors.ts"
export { dataSchema } from "./schema/data.ts"
export { raftEntry, raftGroup, raftSchema } from "./schema/raft.ts"
export { storeInfo } from "./schema/storeInfo.ts"
export type { SqliteEngineHandle } from "./store/SqliteEngine.ts"
export {
  engineFactory,
  makeSqliteEngine,
  makeSqliteRaftLog,
  makeSqliteStore,
  SqliteEngine,
  SqliteRaftLog,
  type SqliteStore,
  sqliteStoreLayer
} from "./store/store.ts"
