/** The engine on RocksDB. */

export { type Binding, loadBinding } from "./binding.ts"
export { defaults, type RocksdbOptions } from "./options.ts"
export { lockRocksdb } from "./peek.ts"
export { openRocksdbEngine, type RocksdbEngineHandle } from "./RocksdbEngine.ts"
export { rocksdbRemains } from "./remains.ts"
export {
  engineFactory,
  makeRocksdbEngine,
  makeRocksdbStore,
  RocksdbEngine,
  type RocksdbStore,
  rocksdbStoreLayer
} from "./store.ts"
