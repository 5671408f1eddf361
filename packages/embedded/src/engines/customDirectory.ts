/**
 * The data directory of a durable engine that is not built in:
 *
 *    data/       the engine's own files
 *    raft/       the Raft log on SQLite, unless the engine has its own
 *    engine      the marker: written when all parts exist, and before the first record
 *    data.lock   locked while a process has the store open
 *
 * The marker, the lock and the parts are checked before the engine opens. Checking which store and cluster the data
 * belongs to requires opening the engine, unless its factory has a `peek`. So the engine may run its crash recovery
 * even if the start is then refused.
 */
import { existsSync, readdirSync } from "node:fs"
import { join } from "node:path"
import { ensureFolder, makeDirectory, refuseForeignLinks, syncDirectory } from "@reefkv/base"
import {
  checkDirectoryMarker,
  Engine,
  EngineError,
  type EngineFactory,
  emptyPeek,
  peekOfView,
  readDirectoryMarker,
  rejoinAdvice,
  type StoreFiles,
  writeDirectoryMarker
} from "@reefkv/engine"
import { peekSqlite, SqliteRaftLog, sharesOf, takeMarkedLock } from "@reefkv/engine-sqlite/embedded"
import { Context, Effect, Layer } from "effect"
import { asEngineErrors, type CustomFactory, openCustom } from "./customLayer.ts"

const dataFolder = "data"
const raftFolder = "raft"
const lockName = "data.lock"

/**
 * Throws if the folder `data` has files that belong to no store, because the engine could overwrite them. Files from an
 * interrupted creation are accepted. They are recognised by the lock file, which is created before the folder.
 */
const refuseForeignData = (directory: string): void => {
  const own = join(directory, dataFolder)
  if (!existsSync(own) || readdirSync(own).length === 0 || existsSync(join(directory, lockName))) return
  const message = `the folder ${dataFolder} holds files that belong to no store; choose another directory`
  throw new EngineError({ reason: "other-engine", message, path: directory })
}

/**
 * Returns true if the directory has a store, and false if it has none yet. Throws if a part of the store is missing,
 * because with a new, empty part the store would forget what it has acknowledged.
 */
const checkStore = (factory: CustomFactory, directory: string): boolean => {
  refuseForeignLinks(directory, (name) => [dataFolder, raftFolder, lockName, "engine", "format"].includes(name))
  refuseForeignLinks(join(directory, dataFolder), () => true)
  checkDirectoryMarker(directory, factory.kind)
  if (readDirectoryMarker(directory) === undefined) {
    refuseForeignData(directory)
    return false
  }
  const parts = "layer" in factory ? [dataFolder] : [dataFolder, `${raftFolder}/raft.db`]
  const missing = parts.find((part) => !existsSync(join(directory, part)))
  if (missing === undefined) return true
  const message = `${missing} is missing from the store; put it back, or ${rejoinAdvice}`
  throw new EngineError({ reason: "corrupt", message, path: directory })
}

const lock = (directory: string, end: "release" | "abandon") =>
  Effect.acquireRelease(
    Effect.sync(() => takeMarkedLock(join(directory, lockName), join(directory, "engine"))),
    (held) => Effect.sync(held[end])
  )

const peek = Effect.fnUntraced(function* (factory: CustomFactory, directory: string) {
  if (!checkStore(factory, directory)) return emptyPeek
  yield* lock(directory, "abandon")
  const own = join(directory, dataFolder)
  if (!("layer" in factory)) yield* peekSqlite(join(directory, raftFolder), "raftLog")
  else if (factory.peek !== undefined) return yield* factory.peek(own)
  const engine = Context.get(yield* openCustom<never>(factory, { directory: own }, Layer.empty), Engine)
  return peekOfView(engine.latest, engine.hasRawFamilies === true)
})

const open = Effect.fnUntraced(function* (factory: CustomFactory, files: StoreFiles) {
  const { cacheBytes, directory } = files
  checkStore(factory, directory)
  makeDirectory(directory)
  const held = yield* lock(directory, "release")
  // Check again under the lock, because another process may have created a store meanwhile.
  const isNew = !checkStore(factory, directory)
  for (const folder of "layer" in factory ? [dataFolder] : [dataFolder, raftFolder])
    ensureFolder(join(directory, folder))
  const shares = cacheBytes === undefined ? {} : sharesOf(cacheBytes)
  const raftLog = SqliteRaftLog.layer({ ...shares, directory: join(directory, raftFolder) })
  const opened = yield* openCustom(factory, { ...files, directory: join(directory, dataFolder) }, raftLog)
  if (isNew) {
    syncDirectory(directory)
    writeDirectoryMarker(directory, factory.kind)
    held.includeNewMarker()
  }
  return opened
})

export const inDirectory = (factory: CustomFactory): EngineFactory => ({
  kind: factory.kind,
  durable: true,
  peek: (directory) => peek(factory, directory).pipe(asEngineErrors(factory.kind, directory)),
  layer: (files) => Layer.effectContext(open(factory, files).pipe(asEngineErrors(factory.kind, files.directory)))
})
