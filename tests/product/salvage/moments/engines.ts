/** The engines of the checkout, with limits so low that a small store reads its files, and without threads of their own. */
import type { Engine, EngineError, RaftLog } from "@reefkv/engine"
import type { Layer } from "effect"
import { inCheckout } from "../product.ts"

export type EngineName = "sqlite" | "rocksdb"

export const sqlite = await import(inCheckout("engine-sqlite/src/store/store.ts"))
export const rocksdb = await import(inCheckout("engine-rocksdb/src/store.ts"))
const sqliteOptions = await import(inCheckout("engine-sqlite/src/contract/options.ts"))
const rocksdbOptions = await import(inCheckout("engine-rocksdb/src/options.ts"))
const { shrinkLimits } = await import(inCheckout("engine-sqlite/src/space/DataReclaimer.ts"))
const { Rows } = await import(inCheckout("engine-rocksdb/src/Rows.ts"))

/** A compaction that an accident has stopped stays pending. */
const compactionMsMax = 200

// RocksDB starts a compaction after a flush or when a snapshot is released, and its close cancels that work wherever it
// is. Let the compaction finish first, so that each run of a task makes the same calls.
const { close } = Rows.prototype
Rows.prototype.close = function () {
  const isRunning = () => this.property("rocksdb.num-running-compactions") > 0
  const isPending = () => this.property("rocksdb.compaction-pending") > 0
  this.dropReader()
  for (let ms = 0; !this.readOnly && ((isPending() && ms < compactionMsMax) || isRunning()); ms++) Bun.sleepSync(1)
  close.call(this)
}

const kib = 1024
const small = { versionCacheBytes: 64 * kib, syncThread: false }
const usual = {
  sqlite: { ...sqliteOptions.defaults, ...small, blockCacheBytes: 0, checkpointWorker: false, tableBytes: 4096 * kib },
  shrink: { ...shrinkLimits }
}
// RocksDB's cache of blocks outlives a store, and would answer the reads of the next case.
Object.assign(rocksdbOptions.defaults, small, {
  cacheBytes: 0,
  rowCacheBytes: 4 * kib,
  filterBytes: 4 * kib,
  writeBufferBytes: 8192 * kib
})
// A store must keep its free pages until a task reclaims them.
sqliteOptions.layerOptions.reclaimAtCloseMs = 0

export interface Limits {
  readonly sqlite?: Partial<typeof import("@reefkv/engine-sqlite").defaults>
  readonly shrink?: { readonly vacuumBytesMax?: number; readonly searchedBytesMax?: number }
}

export const setLimits = (limits: Limits = {}): void => {
  Object.assign(sqliteOptions.defaults, usual.sqlite, limits.sqlite)
  Object.assign(shrinkLimits, usual.shrink, limits.shrink)
}

export const storeLayer = (engine: EngineName, directory: string): Layer.Layer<Engine | RaftLog, EngineError> =>
  engine === "sqlite" ? sqlite.sqliteStoreLayer({ directory }) : rocksdb.rocksdbStoreLayer({ directory })
