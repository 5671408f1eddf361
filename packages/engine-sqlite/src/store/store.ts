/**
 * The layers of a SQLite store: the engine, the raft log, or both in one directory. Each takes the lock of its file before
 * it opens the file, and releases the lock last.
 */
import {
  BlockingSyncs,
  Engine,
  type EngineError,
  type EngineFactory,
  RaftLog,
  type Reclaim,
  reclaimSpace,
  reportFailedSync,
  type Syncing
} from "@reefkv/engine"
import { Context, Effect, Layer, type Scope } from "effect"
import { kind, layerOptions, type SqliteOptions, sharesOf } from "../contract/options.ts"
import { peekSqlite } from "../directory/peek.ts"
import { type OpenedDirectory, openDirectory } from "../directory/storeDirectory.ts"
import { toEngineError } from "../file/sqliteError.ts"
import { dataRole, type FileRole, raftRole } from "../info/storeFile.ts"
import { openSqliteRaftLog, type SqliteRaftLogHandle } from "../log/SqliteRaftLog.ts"
import { openSqliteEngine, type SqliteEngineHandle } from "./SqliteEngine.ts"

export interface SqliteStore {
  readonly engine: SqliteEngineHandle
  readonly raftLog: SqliteRaftLogHandle
}

const directory = (options: SqliteOptions, roles: ReadonlyArray<FileRole>) =>
  Effect.acquireRelease(
    attempt(options, () => openDirectory(options.directory, roles)),
    (opened: OpenedDirectory) => Effect.sync(opened.release)
  )

const attempt = <A>(options: SqliteOptions, open: (options: SqliteOptions) => A): Effect.Effect<A, EngineError> =>
  Effect.flatMap(Effect.context<never>(), (context) => {
    const blockingSyncs = Context.get(context, BlockingSyncs)
    const onThreadLost = (message: string): void => void Effect.runForkWith(context)(Effect.logWarning(message))
    return Effect.try({
      try: () => open({ blockingSyncs, onThreadLost, ...options }),
      catch: (cause) => toEngineError(cause, "opening the store", options.directory)
    })
  })

const engine = (options: SqliteOptions, { memtables }: OpenedDirectory) =>
  Effect.acquireRelease(
    attempt(options, (all) => openSqliteEngine(all, memtables.splice(0))),
    (handle) => handle.close
  )
const raftLog = (options: SqliteOptions, { records }: OpenedDirectory) =>
  Effect.acquireRelease(
    attempt(options, (all) => openSqliteRaftLog(all, records.splice(0))),
    (handle) => handle.close
  )

/** Opens only the engine, `data.db`. It is closed with the scope. */
export const makeSqliteEngine = (options: SqliteOptions): Effect.Effect<SqliteEngineHandle, EngineError, Scope.Scope> =>
  Effect.flatMap(directory(options, [dataRole]), (opened) => engine(options, opened))

/** Opens only the Raft log, `raft.db`. It is closed with the scope. */
export const makeSqliteRaftLog = (
  options: SqliteOptions
): Effect.Effect<SqliteRaftLogHandle, EngineError, Scope.Scope> =>
  Effect.flatMap(directory(options, [raftRole]), (opened) => raftLog(options, opened))

/** Opens both files of a store. If one of them cannot be opened, neither is opened or created. */
export const makeSqliteStore = (options: SqliteOptions): Effect.Effect<SqliteStore, EngineError, Scope.Scope> =>
  Effect.gen(function* () {
    const opened = yield* directory(options, [raftRole, dataRole])
    return { raftLog: yield* raftLog(options, opened), engine: yield* engine(options, opened) }
  })

/**
 * Opens the engine or the Raft log, and runs its `reclaim` in the background. The `make…` functions alone leave it to
 * the caller to run `reclaim`.
 */
const reclaiming = <Part extends Syncing & { readonly reclaim: Reclaim; readonly isCheckingCopy?: () => boolean }>(
  make: (options: SqliteOptions) => Effect.Effect<Part, EngineError, Scope.Scope>,
  options: SqliteOptions
) =>
  Effect.tap(
    reportFailedSync(make({ ...layerOptions, ...options }), (part) => [part]),
    ({ isCheckingCopy, reclaim }) => reclaimSpace(reclaim, isCheckingCopy)
  )

export const SqliteEngine = {
  layer: (options: SqliteOptions): Layer.Layer<Engine, EngineError> =>
    Layer.effect(Engine, reclaiming(makeSqliteEngine, options))
}

export const SqliteRaftLog = {
  layer: (options: SqliteOptions): Layer.Layer<RaftLog, EngineError> =>
    Layer.effect(RaftLog, reclaiming(makeSqliteRaftLog, options))
}

export const sqliteStoreLayer = (options: SqliteOptions): Layer.Layer<Engine | RaftLog, EngineError> =>
  Layer.effectContext(
    Effect.gen(function* () {
      const open = makeSqliteStore({ ...layerOptions, ...options })
      const store = yield* reportFailedSync(open, (parts) => [parts.engine, parts.raftLog])
      yield* reclaimSpace(store.engine.reclaim, store.engine.isCheckingCopy)
      yield* reclaimSpace(store.raftLog.reclaim)
      return Context.make(Engine, store.engine).pipe(Context.add(RaftLog, store.raftLog))
    })
  )

/** The SQLite engine for `[storage] engine = "sqlite"`. */
export const engineFactory: EngineFactory = {
  kind,
  durable: true,
  peek: (directory) => peekSqlite(directory, "store"),
  layer: ({ cacheBytes, directory }) =>
    sqliteStoreLayer({ directory, isStaggered: true, ...(cacheBytes === undefined ? {} : sharesOf(cacheBytes)) })
}
