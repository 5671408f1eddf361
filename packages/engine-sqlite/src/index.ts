export { defaults, type SqliteOptions } from "./contract/options.ts"
export { peekSqlite } from "./directory/peek.ts"
export { addRaftLog } from "./directory/storeDirectory.ts"
export type { SqliteRaftLogHandle } from "./log/SqliteRaftLog.ts"
export { cfDefault, cfLock, cfRaft, cfWrite, dataSchema } from "./schema/data.ts"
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
