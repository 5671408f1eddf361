/** Finds, locks and opens the stores of a damaged directory. Nothing here writes to it. */
import { existsSync, readdirSync, statSync } from "node:fs"
import { basename, join } from "node:path"
import { KvError } from "@reefkv/client"
import { readStoreIdent, replayAlone } from "@reefkv/core"
import type { ColumnFamily, WriteOp } from "@reefkv/engine"
import { readMarkerFile } from "@reefkv/engine"
import {
  lockForReading,
  lockMarkerForReading,
  logRemains,
  type Mismatch,
  type Remains,
  readOps,
  sqliteRemains,
  wasLeftOpen
} from "@reefkv/engine-sqlite"
import { type ApiVersion, EMPTY, isMemcomparable, keyInRange, keyModeOf, mapKey, TIMESTAMP_BYTES } from "@reefkv/wire"
import { Effect } from "effect"
import { nodeMark, replacedFolder } from "../directory/engines.ts"
import { changeFiles } from "../directory/fileErrors.ts"
import { hasStage } from "../directory/staging.ts"
import { load } from "../engines/builtIn.ts"

/** The contents of a small column family, held in memory, with its journal and unapplied writes replayed. */
export interface Records {
  /** The rows, indexed by their key as a string. */
  readonly rows: ReadonlyMap<string, readonly [key: Uint8Array, value: Uint8Array]>
  readonly isWhole: boolean
  /** True if the disk has lost or damaged a write, so that a readable row may be older than it should be. */
  readonly isOutdated: boolean
}

export interface SourceStore {
  readonly remains: Remains
  /** Reads the Raft log, and returns the writes that the store has not applied. */
  readonly replay: () => ReturnType<typeof replayAlone>
  readonly apiVersion: ApiVersion
  readonly isEmbedded: boolean
  /** The raft family, as it was before the first gap of the journal. */
  readonly records: Records
  readonly scheduler: Records
  /** True if the scheduler's Raft log, or another member of its group, may have had writes that `scheduler` lacks. */
  readonly isSchedulerBehind: boolean
}

export const refusal = (message: string): KvError => new KvError({ reason: "refused", message })

export const isVersioned = (key: Uint8Array): boolean => isMemcomparable(key.subarray(0, -TIMESTAMP_BYTES))

const readRecords = (
  { batches, doubt, read }: Remains,
  cf: ColumnFamily,
  ofLog: ReadonlyArray<WriteOp> = []
): Records => {
  const rows = new Map<string, readonly [Uint8Array, Uint8Array]>()
  let isWhole = doubt === undefined && batches.afterGap.length === 0 && !batches.isEndUnreadable
  let isOutdated = false
  const onMismatch = ({ type }: Mismatch) => {
    isOutdated ||= type !== "unverified"
  }
  for (const found of read(cf, onMismatch)) {
    if (found.type === "row") rows.set(mapKey(found.key), [found.key, found.value])
    else isWhole = false
  }
  const isOwn = (op: WriteOp) => op.cf === cf
  for (const op of [...batches.next.flatMap((batch) => readOps(batch).filter(isOwn)), ...ofLog.filter(isOwn)]) {
    if (op.type === "put") rows.set(mapKey(op.key), [op.key, op.value])
    else if (op.type === "delete") rows.delete(mapKey(op.key))
    else {
      const end = op.type === "deleteRange" ? op.end : EMPTY
      for (const [name, [key]] of rows) if (keyInRange(key, op.start, end)) rows.delete(name)
    }
  }
  return { rows, isWhole: isWhole && !isOutdated, isOutdated }
}

/** Guesses the API version of an embedded store from its keys: V2 if all keys have V2's encoding, otherwise V1TTL. */
const embeddedVersionOf = ({ read }: Remains): ApiVersion => {
  for (const found of read("default")) {
    if (found.type !== "row") continue
    if (keyModeOf(found.key) === undefined || !(isMemcomparable(found.key) || isVersioned(found.key))) return "V1TTL"
  }
  return "V2"
}

const hasAny = (folder: string, ...names: ReadonlyArray<string>) => names.some((name) => existsSync(join(folder, name)))
/**
 * Recognises RocksDB by its files, because the engine marker may be damaged too. `data/CURRENT` counts only without
 * `data.lock`, because a custom engine has that lock file, and may use LevelDB, which also writes `CURRENT`.
 */
const isRocksdb = (folder: string): boolean =>
  hasAny(folder, "raft/pair", "data/pair") || (hasAny(folder, "data/CURRENT") && !hasAny(folder, "data.lock"))
const isStore = (folder: string): boolean => isRocksdb(folder) || hasAny(folder, "data.db", "raft.db")

/** True if the store was closed cleanly. A clean close leaves no content in journals and write-ahead logs. */
const isClosed = (folder: string): boolean =>
  !wasLeftOpen(folder) &&
  !readdirSync(folder).some((name) => /(\.journal[01]|-wal)$/.test(name) && statSync(join(folder, name)).size > 0)

const openRemains = Effect.fnUntraced(function* (folder: string) {
  const holding = <A>(open: () => A, close: (opened: A) => void) =>
    Effect.acquireRelease(changeFiles(`cannot salvage ${folder}`, open), (opened) => Effect.sync(() => close(opened)))
  for (const name of ["data.lock", "raft/raft.lock"]) {
    yield* holding(
      () => lockForReading(join(folder, name)),
      (release) => release()
    )
  }
  // A running store also locks these markers, in case its lock files are deleted.
  for (const name of ["engine", "raft/format"]) {
    yield* holding(
      () => lockMarkerForReading(join(folder, name)),
      (release) => release()
    )
  }
  const close = (remains: Remains) => remains.close()
  if (!isRocksdb(folder)) return yield* holding(() => sqliteRemains(folder), close)
  const { loadBinding, rocksdbRemains } = yield* load(() => import("@reefkv/engine-rocksdb"))
  const binding = yield* Effect.mapError(loadBinding(), ({ message }) => refusal(message))
  return yield* holding(() => rocksdbRemains(binding, folder), close)
})

const replayLog = (folder: string, { rows }: Records) => {
  const logFolder = isRocksdb(folder) ? join(folder, "raft") : folder
  // Only raft.db tells a closed store from one that has lost its journals before the first sync of its data.
  const wasClosed = hasAny(logFolder, "raft.db") && isClosed(folder) && isClosed(logFolder)
  return replayAlone(rows.values(), logRemains(logFolder), wasClosed)
}

const openStore = Effect.fnUntraced(function* (folder: string, givenVersion: ApiVersion | undefined) {
  const remains = yield* openRemains(folder)
  const schedulerFolder = join(folder, "../scheduler")
  const scheduler = yield* openRemains(schedulerFolder)
  return yield* changeFiles(`cannot salvage ${folder}`, (): SourceStore => {
    const records = readRecords(remains, "raft")
    // The store is embedded if its scheduler has no Raft log, because the scheduler of a node has one.
    const isEmbedded =
      basename(folder) === "store" &&
      hasAny(folder, "../scheduler") &&
      !hasAny(folder, `../${nodeMark}`, "../scheduler/raft.db")
    const apiVersion =
      readStoreIdent({ get: (_, key) => records.rows.get(mapKey(key))?.[1] })?.apiVersion ??
      givenVersion ??
      (isEmbedded ? embeddedVersionOf(remains) : undefined)
    if (apiVersion === undefined) throw new Error("the record of its API version is lost; give --api-version")
    const ofScheduler = isEmbedded ? undefined : replayLog(schedulerFolder, readRecords(scheduler, "raft"))
    return {
      remains,
      replay: () => replayLog(folder, records),
      apiVersion,
      isEmbedded,
      records,
      scheduler: readRecords(scheduler, "default", ofScheduler?.writes),
      isSchedulerBehind:
        ofScheduler !== undefined && (ofScheduler.incomplete.length > 0 || ofScheduler.needsOtherStores)
    }
  })
})

/**
 * Opens the stores to salvage. `directory` belongs to a database or a node, or is the folder of a store. A database of
 * the first release has two stores.
 */
export const openSource = Effect.fnUntraced(function* (directory: string, apiVersion: ApiVersion | undefined) {
  const marker = yield* changeFiles(`cannot salvage ${directory}`, () => readMarkerFile(directory))
  const isUnfinishedCopy = typeof marker === "object" && marker.state === "unfinished"
  if (isUnfinishedCopy || hasStage(directory) || hasAny(directory, replacedFolder)) {
    return yield* refusal(`${directory} has a restore, a salvage or a conversion that has not finished`)
  }
  const first = [directory, join(directory, "store")].find(isStore)
  if (first === undefined) return yield* refusal(`${directory} has no store of the engines sqlite or rocksdb`)
  // The second scheduler is created after its store, so it also shows that a missing store is lost.
  const hasSecond = ["store", "scheduler"].some((part) => isStore(join(first, "../transactions", part)))
  const folders = hasSecond ? [first, join(first, "../transactions/store")] : [first]
  return yield* Effect.forEach(folders, (folder) => openStore(folder, apiVersion))
})
