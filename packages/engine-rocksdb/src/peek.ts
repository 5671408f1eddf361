/** Implements `Peek` for a RocksDB directory. RocksDB is opened read-only, and then changes no file. */
import { join } from "node:path"
import {
  checkDirectoryMarker,
  type EngineError,
  emptyPeek,
  LayeredView,
  MemTable,
  type Peek,
  peekOfView,
  readDirectoryMarker
} from "@reefkv/engine"
import { peekSqlite } from "@reefkv/engine-sqlite/embedded"
import { Effect, type Scope } from "effect"
import { loadBinding } from "./binding.ts"
import { kind } from "./kind.ts"
import { defaults } from "./options.ts"
import { replayJournal } from "./RocksdbJournal.ts"
import { RocksdbView } from "./RocksdbView.ts"
import { Rows } from "./Rows.ts"
import { toEngineError } from "./rocksdbError.ts"
import { dataFolder, openDirectory, raftFolder } from "./storeDirectory.ts"
import { readTombstones } from "./tombstoneRecords.ts"
import { cutTornRecord } from "./tornManifest.ts"

/** Locks a directory until the scope closes, without reading its rows. A lone scheduler's directory has no Raft log. */
export const lockRocksdb = Effect.fnUntraced(function* (directory: string) {
  const binding = yield* loadBinding()
  const locking = Effect.try({
    try: () => openDirectory(binding, directory, [dataFolder]),
    catch: (cause) => toEngineError(cause, "opening the directory", directory)
  })
  yield* Effect.acquireRelease(locking, ({ release }) => Effect.sync(release))
})

export const peekRocksdb = Effect.fnUntraced(function* (
  directory: string
): Effect.fn.Return<Peek, EngineError, Scope.Scope> {
  const attempt = <A>(step: () => A) =>
    Effect.try({ try: step, catch: (cause) => toEngineError(cause, "opening the directory", directory) })
  const binding = yield* loadBinding()
  yield* attempt(() => checkDirectoryMarker(directory, kind))
  // A directory without a marker has no data, because the marker is written before the first record.
  if ((yield* attempt(() => readDirectoryMarker(directory))) === undefined) return emptyPeek
  yield* Effect.acquireRelease(
    attempt(() => openDirectory(binding, directory, [dataFolder, raftFolder])),
    ({ release }) => Effect.sync(release)
  )
  yield* peekSqlite(join(directory, raftFolder), "raftLog")
  yield* Effect.acquireRelease(
    attempt(() => cutTornRecord(binding, directory)),
    (undo) => Effect.sync(() => undo?.())
  )
  const { cacheBytes, writeBufferBytes } = defaults
  const rows = yield* Effect.acquireRelease(
    attempt(
      () => new Rows(binding, { path: join(directory, dataFolder), cacheBytes, writeBufferBytes, readOnly: true })
    ),
    (opened) => Effect.sync(() => opened.close())
  )
  const state = { tombstones: yield* attempt(() => readTombstones(rows)), pin: undefined }
  const replayed = new MemTable()
  yield* attempt(() => replayJournal(directory, rows, replayed))
  const view = new LayeredView(() => [replayed.families], new RocksdbView(rows, () => state))
  return peekOfView(view, true)
})
