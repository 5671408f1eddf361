/**
 * Brings a data directory of an earlier release to today's format: SQLite's rows become blocks, and any other engine
 * gets a higher marker `format`. Programs and servers run this step before they open
 * their engines. Tools never run it on their own, because the earlier release cannot open the directory afterwards.
 *
 * Invariant: nothing is changed until all folders are locked, no process of 0.14 has the directory open, and the disk has
 * space for all folders. After an interruption, the next run continues.
 */
import { existsSync, lutimesSync, rmSync } from "node:fs"
import { basename, join } from "node:path"
import { ensureFile, messageOf } from "@reefkv/base"
import { assumeMarker, EngineError, hasEarlierFormat, raiseFormat, readMarkerFile } from "@reefkv/engine"
import { Clock, Effect, Result } from "effect"
import { builtIn } from "../engines/builtIn.ts"
import { guestIds, isOfEarlierRelease } from "./guestFiles.ts"
import { isOutdated, mayHaveRows } from "./isOutdated.ts"
import { isFolder, partFolders } from "./partFolders.ts"
import { progressPath, type UpgradeProgress } from "./upgradeProgress.ts"

export interface UpgradeOptions {
  readonly onProgress: (progress: UpgradeProgress) => Effect.Effect<void>
  /** Given by a store or a scheduler. Other folders in its directory are not its own, so they stay as they are. */
  readonly part?: "store" | "scheduler" | undefined
  /** If true, the upgrade fails instead of changing anything. */
  readonly isTool?: boolean | undefined
}

const dueEveryMs = 5_000

const attempt = <A>(path: string, read: () => A): Effect.Effect<A, EngineError> =>
  Effect.try({
    try: read,
    catch: (cause) =>
      cause instanceof EngineError ? cause : new EngineError({ reason: "io", message: messageOf(cause), path, cause })
  })

/** The folders of a node or an embedded database, with the first store first. For a store or a scheduler, its directory. */
export const foldersOf = (directory: string): ReadonlyArray<string> => {
  const names = isFolder(directory) && !existsSync(join(directory, "data.db")) ? partFolders(directory) : []
  // 0.14 checks the first store before it writes anywhere, so it leaves a half upgraded directory unchanged.
  const ordered = [...names.filter((name) => name === "store"), ...names.filter((name) => name !== "store")]
  return names.length === 0 ? [directory] : ordered.map((name) => join(directory, name))
}

/** A guest of 0.14 keeps running when its owner ends, and must be able to take the directory over. */
const refuseEarlierGuests = Effect.fnUntraced(function* (directory: string) {
  if (!existsSync(join(directory, "scheduler"))) return
  const ids = (yield* attempt(directory, () => guestIds(directory))).filter(isOfEarlierRelease)
  if (ids.length === 0) return
  const { isAlive } = yield* Effect.promise(() => import("./guestLock.ts"))
  if (!ids.some((id) => isAlive(directory, id))) return
  const message = "a process of release 0.14 has this directory open; stop it first"
  return yield* new EngineError({ reason: "locked", message, path: directory })
})

/** Locks a store on RocksDB or on a custom engine until the scope closes. A custom engine is not loaded for that. */
const lockOtherEngine = Effect.fnUntraced(function* (folder: string) {
  if ((yield* attempt(folder, () => readMarkerFile(folder))) === "rocksdb") {
    const { lockRocksdb } = yield* Effect.mapError(
      builtIn.rocksdb,
      ({ message }) => new EngineError({ reason: "io", message, path: folder })
    )
    return yield* lockRocksdb(folder)
  }
  const { takeMarkedLock } = yield* Effect.promise(() => import("@reefkv/engine-sqlite/embedded"))
  yield* Effect.acquireRelease(
    attempt(folder, () => takeMarkedLock(join(folder, "data.lock"), join(folder, "engine"))),
    (lock) => Effect.sync(lock.abandon)
  )
})

/** Returns the function that reports each step. `share` is between 0 and 1. */
const makeReporter = Effect.fnUntraced(function* (directory: string, { onProgress }: UpgradeOptions) {
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const startMs = nowMs()
  let dueAtMs = startMs
  // Ignore all failures of this file. Without it, the other processes only time out as they do behind a busy owner.
  const path = progressPath(directory)
  Result.try(() => ensureFile(path))
  yield* Effect.addFinalizer(() => Effect.ignore(Effect.try(() => rmSync(path, { force: true }))))
  return (share: number) => {
    const percent = Math.floor(100 * share)
    const seconds = ((nowMs() - startMs) / 1000).toFixed(1)
    const message =
      share === 1
        ? `${directory} is upgraded after ${seconds} s; earlier releases cannot open it any more`
        : `upgrading the files in ${directory}: ${percent} % after ${seconds} s`
    const isDue = share === 1 || nowMs() >= dueAtMs
    if (isDue) dueAtMs = nowMs() + dueEveryMs
    Result.try(() => lutimesSync(path, Date.now() / 1000, Date.now() / 1000))
    return onProgress({ message, percent, isDue })
  }
})

/** For a tool: fails if the directory needs an upgrade. */
export const refuseOutdated = (directory: string): Effect.Effect<void, EngineError> =>
  Effect.asVoid(upgradeDirectory(directory, { isTool: true, onProgress: () => Effect.void }))

/**
 * Upgrades the directory of a store, a scheduler, a node or an embedded database. Returns false if it needs no upgrade.
 * Fails with "locked" while another process has it open. An interruption takes effect after the current step.
 */
export const upgradeDirectory = Effect.fnUntraced(function* (directory: string, options: UpgradeOptions) {
  const { part } = options
  const outdated = yield* attempt(directory, () =>
    (part === undefined ? foldersOf(directory) : [directory]).filter(isOutdated)
  )
  if (outdated.length === 0) return false
  // Check before the locks too, which would keep such a guest from its takeover while the journals are read.
  yield* refuseEarlierGuests(directory)
  // Only `ctl upgrade` gets here with a mark, so that `ctl convert` can finish or undo what an earlier release has begun.
  for (const folder of outdated) {
    const marker = yield* attempt(folder, () => readMarkerFile(folder))
    if (typeof marker !== "object") continue
    yield* Effect.acquireRelease(
      Effect.sync(() => assumeMarker(folder, marker.kind)),
      (end) => Effect.sync(end)
    )
  }
  const withRows = outdated.filter(mayHaveRows).map((path) => ({
    path,
    mustBeIntact: (part ?? basename(path)) === "scheduler"
  }))
  const { lockForConversion } = yield* Effect.promise(() => import("@reefkv/engine-sqlite/convert"))
  const convert = yield* lockForConversion(withRows)
  const withMarker = yield* attempt(directory, () => outdated.filter(hasEarlierFormat))
  if (convert === undefined && withMarker.length === 0) return false
  for (const folder of withMarker) yield* lockOtherEngine(folder)
  yield* refuseEarlierGuests(directory)
  if (options.isTool === true) {
    const message = `an earlier release has written it, and a tool does not upgrade it on its own. Run \`reefkv ctl upgrade ${directory}\` first, or use the tools of that release`
    return yield* new EngineError({ reason: "older-version", message, path: directory })
  }
  if (convert !== undefined) yield* convert.check
  const report = yield* makeReporter(directory, options)
  yield* report(0)
  if (convert !== undefined) yield* convert.run(report)
  for (const folder of withMarker) yield* attempt(folder, () => raiseFormat(folder))
  yield* report(1)
  return true
}, Effect.scoped)
