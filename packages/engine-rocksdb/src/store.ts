/**
 * The Effect layers of a RocksDB store. The data is in RocksDB. The Raft log uses the implementation of engine-sqlite,
 * in its own folder, because a log that is written once, read once and deleted from the front gains nothing from an LSM
 * tree.
 */

import { join } from "node:path"
import {
  Engine,
  type EngineError,
  type EngineFactory,
  RaftLog,
  type RaftLogService,
  type Reclaim,
  reclaimSpace,
  reportFailedSync,
  type Syncing
} from "@reefkv/engine"
import { makeSqliteRaftLog } from "@reefkv/engine-sqlite/embedded"
import { Context, Effect, Layer, type Scope } from "effect"
import { loadBinding } from "./binding.ts"
import { kind } from "./kind.ts"
import { type RocksdbOptions, sharesOf } from "./options.ts"
import { refuseOutdatedManifest } from "./outdatedManifest.ts"
import { peekRocksdb } from "./peek.ts"
import { openRocksdbEngine, type RocksdbEngineHandle } from "./RocksdbEngine.ts"
import { toEngineError } from "./rocksdbError.ts"
import { dataFolder, type Folder, openDirectory, raftFolder } from "./storeDirectory.ts"
import { cutTornRecord } from "./tornManifest.ts"

export interface RocksdbStore {
  readonly engine: RocksdbEngineHandle
  readonly raftLog: RaftLogService & Syncing & { readonly reclaim: Reclaim }
}

const attempt = <A>(options: RocksdbOptions, open: () => A): Effect.Effect<A, EngineError> =>
  Effect.try({ try: open, catch: (cause) => toEngineError(cause, "opening the store", options.directory) })

const parts = <A>(
  options: RocksdbOptions,
  folders: ReadonlyArray<Folder>,
  others: Effect.Effect<A, EngineError, Scope.Scope>
) =>
  Effect.gen(function* () {
    const binding = yield* loadBinding()
    const directory = yield* Effect.acquireRelease(
      attempt(options, () => openDirectory(binding, options.directory, folders)),
      ({ release }) => Effect.sync(release)
    )
    // The data is complete without `adoptFiles`, so its failure at the close is only logged.
    yield* Effect.addFinalizer(() =>
      Effect.catch(attempt(options, directory.adoptFiles), ({ message }) => Effect.logWarning(message))
    )
    const other = yield* others
    yield* attempt(options, () => cutTornRecord(binding, options.directory))
    yield* attempt(options, () => refuseOutdatedManifest(binding, options.directory))
    const engine = yield* Effect.acquireRelease(
      attempt(options, () => openRocksdbEngine(binding, options)),
      ({ close }) => close
    )
    yield* attempt(options, directory.complete)
    yield* attempt(options, directory.adoptFiles)
    return { engine, other }
  })

/** Opens only the engine. It is closed with the scope. */
export const makeRocksdbEngine = (
  options: RocksdbOptions
): Effect.Effect<RocksdbEngineHandle, EngineError, Scope.Scope> =>
  Effect.map(parts(options, [dataFolder], Effect.void), ({ engine }) => engine)

/** Opens the engine and the Raft log of a store. If one of them cannot be opened, neither stays open. */
export const makeRocksdbStore = (options: RocksdbOptions): Effect.Effect<RocksdbStore, EngineError, Scope.Scope> =>
  Effect.map(
    parts(options, [dataFolder, raftFolder], makeSqliteRaftLog({ directory: join(options.directory, raftFolder) })),
    ({ engine, other }) => ({ engine, raftLog: other })
  )

export const RocksdbEngine = {
  layer: (options: RocksdbOptions): Layer.Layer<Engine, EngineError> =>
    Layer.effect(
      Engine,
      Effect.tap(
        reportFailedSync(makeRocksdbEngine(options), (engine) => [engine]),
        ({ reclaim }) => reclaimSpace(reclaim)
      )
    )
}

export const rocksdbStoreLayer = (options: RocksdbOptions): Layer.Layer<Engine | RaftLog, EngineError> =>
  Layer.effectContext(
    Effect.gen(function* () {
      const open = makeRocksdbStore(options)
      const { engine, raftLog } = yield* reportFailedSync(open, (store) => [store.engine, store.raftLog])
      yield* reclaimSpace(engine.reclaim)
      yield* reclaimSpace(raftLog.reclaim)
      return Context.make(Engine, engine).pipe(Context.add(RaftLog, raftLog))
    })
  )

/** The engine for `[storage] engine = "rocksdb"`. */
export const engineFactory: EngineFactory = {
  kind,
  durable: true,
  peek: peekRocksdb,
  layer: ({ cacheBytes, directory }) =>
    rocksdbStoreLayer({ directory, ...(cacheBytes === undefined ? {} : sharesOf(cacheBytes)) })
}
