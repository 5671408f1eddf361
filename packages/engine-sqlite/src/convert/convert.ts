/**
 * Converts the `data.db` files of earlier releases to blocks, for all folders of one directory together:
 *
 *    lock and check all ─▶ check the space ─▶ make all copies (Conversion.ts) ─▶ swap all
 *
 * Until the first swap, the earlier release can still open the directory. Each swap is one rename, so a crash leaves
 * either the old file with its copy, or the new file.
 */
import { closeSync, constants, copyFileSync, linkSync, renameSync, rmSync, statfsSync, statSync } from "node:fs"
import { dirname } from "node:path"
import { isPresent, keepRights, openNoFollow, syncDirectory, syncFile } from "@reefkv/base"
import { EngineError } from "@reefkv/engine"
import { Deferred, Effect, Option, type Scope } from "effect"
import { mib } from "../contract/options.ts"
import {
  checkDirectory,
  checkFiles,
  journalMemTables,
  journalRecords,
  keepLogFiles
} from "../directory/storeDirectory.ts"
import { lockOf } from "../directory/storeLock.ts"
import { connect } from "../file/connection.ts"
import { sizeOf, sizeWithLog, spaceLimits, spaceOf } from "../file/fileSpace.ts"
import { hasConnections } from "../file/OpenFile.ts"
import { toEngineError } from "../file/sqliteError.ts"
import { blocksVersion, dataRole, filePath, raftRole } from "../info/storeFile.ts"
import { draftPath, removeDraft } from "../worker/Draft.ts"
import { FileWorker } from "../worker/FileWorker.ts"
import { failureOf } from "../worker/workerProtocol.ts"
import { badCopy, Conversion, conversionLimits, copyPath, type Damage, removeCopy, stampOf } from "./Conversion.ts"

export interface Folder {
  readonly path: string
  /** True for a scheduler, which cannot start with any damage. */
  readonly mustBeIntact: boolean
}

interface OldFile {
  readonly path: string
  readonly mustBeIntact: boolean
  readonly usedBytes: number
  /** The space that the conversion needs in addition to today's files. */
  readonly neededBytes: number
}

export interface Converter {
  /** Fails if the conversion could not finish. Changes nothing. */
  readonly check: Effect.Effect<void, EngineError>
  /** `onStep` gets the finished share, which is below 1. */
  readonly run: (onStep: (share: number) => Effect.Effect<void>) => Effect.Effect<void, EngineError>
}

/** A copy is usually much smaller, but rows that do not compress can take a little more space than in full old pages. */
const growthMax = 1.1
const pageCheckStepMs = 500

const attempt = <A>(path: string, work: () => A): Effect.Effect<A, EngineError> =>
  Effect.try({ try: work, catch: (cause) => toEngineError(cause, "upgrading data.db", path) })

const inUse = (path: string): EngineError =>
  new EngineError({ reason: "io", message: "another program has data.db open; close it, and start again", path })

/** Makes the checks of an open, and changes nothing. Returns undefined if the file needs no conversion. */
const inspect = (
  { mustBeIntact, path: folder }: Folder,
  roles: Parameters<typeof checkFiles>[1]
): OldFile | undefined => {
  const path = filePath(folder, dataRole)
  const putBacks = roles.map((role) => keepLogFiles(filePath(folder, role)))
  try {
    const { data, raft } = checkFiles(folder, roles)
    if (data === undefined || data.version >= blocksVersion) return undefined
    journalMemTables(path, data)
    if (raft !== undefined) journalRecords(filePath(folder, raftRole), raft)
    const db = connect(path, { cacheBytes: 0, readonly: true })
    try {
      const { freeBytes, usedBytes } = spaceOf(db)
      const checkpointBytes = Math.max(0, usedBytes + freeBytes - sizeOf(path))
      const logBytes = mib + Math.min(usedBytes, 2 * conversionLimits.commitBytes)
      const copiedBytes = sizeWithLog(copyPath(path)) + sizeWithLog(draftPath(path))
      const neededBytes = Math.max(0, growthMax * usedBytes + checkpointBytes + logBytes - copiedBytes)
      return { path, mustBeIntact, usedBytes, neededBytes }
    } finally {
      db.close()
    }
  } finally {
    for (const putBack of putBacks) putBack()
  }
}

const checkAll = (files: ReadonlyArray<OldFile>): void => {
  for (const { path } of files) if (hasConnections(path, { countsEndedThreads: false })) throw inUse(path)
  for (const sharing of Map.groupBy(files, ({ path }) => statSync(path).dev).values()) {
    const path = dirname(sharing[0]!.path)
    const { bavail, blocks, bsize } = statfsSync(path)
    const needed = sharing.reduce((sum, { neededBytes }) => sum + neededBytes, 0)
    // Some file systems report no size at all.
    if (blocks === 0 || bavail * bsize >= needed) continue
    const [neededMib, freeMib] = [Math.ceil(needed / mib), Math.floor((bavail * bsize) / mib)]
    const message = `the upgrade of the files needs ${neededMib} MiB of free space, but the disk has ${freeMib} MiB. Nothing was changed; free space, or keep the earlier release`
    throw new EngineError({ reason: "disk-full", message, path })
  }
}

/** SQLite's check is one long step, so a large copy is checked on a thread. */
const checkCopyPages = Effect.fnUntraced(function* (path: string, { db }: Conversion, onStep: Effect.Effect<void>) {
  const worker = new FileWorker(db.name, db, sizeOf(db.name) > spaceLimits.checkedHereBytesMax)
  const closed = Deferred.makeUnsafe<void>()
  let failure: Error | undefined
  // An interruption does not wait for the thread, which only reads.
  worker.request({ type: "checkPages" }, (answer) => {
    failure = failureOf(answer)
    worker.close(() => Deferred.doneUnsafe(closed, Effect.void))
  })
  while (!Deferred.isDoneUnsafe(closed)) {
    if (Option.isNone(yield* Effect.timeoutOption(Deferred.await(closed), pageCheckStepMs))) yield* onStep
  }
  if (failure !== undefined) return yield* badCopy(path, failure.message)
})

const makeCopy = (file: OldFile, onStep: (share: number) => Effect.Effect<void>) => {
  const { mustBeIntact, path } = file
  const copy = Effect.fnUntraced(function* (conversion: Conversion) {
    if (conversion.isFinished) return conversion
    const steps = conversion.steps()
    yield* Effect.addFinalizer(() => Effect.sync(() => steps.return(undefined)))
    for (
      let step = yield* attempt(path, () => steps.next());
      !step.done;
      step = yield* attempt(path, () => steps.next())
    ) {
      yield* onStep(conversion.share)
      yield* step.value === 0 ? Effect.yieldNow : Effect.sleep(step.value)
    }
    yield* checkCopyPages(path, conversion, onStep(1))
    yield* attempt(path, () => conversion.finish())
    return conversion
  }, Effect.scoped)
  const open = attempt(path, () => {
    removeDraft(path)
    return new Conversion(path, mustBeIntact)
  })
  return Effect.acquireUseRelease(open, copy, (conversion) => attempt(path, () => conversion.close()))
}

/** The old file stays under this name if a range was damaged, because it can have rows that the copy could not read. */
const keptPath = (path: string): string => `${path}.damaged`

const keepOldFile = (path: string): void => {
  rmSync(keptPath(path), { force: true })
  try {
    linkSync(path, keptPath(path))
  } catch {
    // The file system has no hard links.
    copyFileSync(path, keptPath(path))
    syncFile(keptPath(path))
  }
}

/** Makes everything durable that the rename relies on. */
const prepareSwap = (path: string, stamp: string, damage: Damage): void => {
  const copy = copyPath(path)
  // The last connection deletes a write-ahead log. None may remain, or return after a power loss, because SQLite would
  // apply it to the new file.
  if (isPresent(`${path}-wal`) || isPresent(`${copy}-wal`) || stampOf(path) !== stamp) throw inUse(path)
  const fd = openNoFollow(copy, constants.O_RDWR)
  try {
    keepRights(fd, statSync(path))
  } finally {
    closeSync(fd)
  }
  syncFile(copy)
  if (damage === "ranges") keepOldFile(path)
  syncDirectory(dirname(path))
}

const convertAll = Effect.fnUntraced(function* (
  files: ReadonlyArray<OldFile>,
  onStep: (share: number) => Effect.Effect<void>
) {
  const allBytes = files.reduce((sum, { usedBytes }) => sum + usedBytes, 0)
  const copies: Array<Pick<Conversion, "damage" | "stamp"> & Pick<OldFile, "path">> = []
  let doneBytes = 0
  for (const file of files) {
    const { path, usedBytes } = file
    const { damage, stamp } = yield* makeCopy(file, (share) =>
      onStep((0.99 * (doneBytes + share * usedBytes)) / allBytes)
    )
    copies.push({ path, damage, stamp })
    doneBytes += usedBytes
  }
  for (const { damage, path, stamp } of copies) yield* attempt(path, () => prepareSwap(path, stamp, damage))
  for (const { damage, path } of copies) {
    yield* attempt(path, () => {
      renameSync(copyPath(path), path)
      syncDirectory(dirname(path))
    })
    if (damage === "none") continue
    const kept = damage === "ranges" ? ` The old file stays as ${keptPath(path)}; delete it after the repair.` : ""
    yield* Effect.logWarning(`${path} had damaged rows, which stay marked after the upgrade.${kept}`)
  }
})

/** Locks the folders until the scope closes, and checks them. Returns undefined if none needs a conversion. */
export const lockForConversion = Effect.fnUntraced(function* (
  folders: ReadonlyArray<Folder>
): Effect.fn.Return<Converter | undefined, EngineError, Scope.Scope> {
  const files: Array<OldFile> = []
  for (const folder of folders) {
    const { path } = folder
    yield* attempt(path, () => checkDirectory(path))
    const roles = isPresent(filePath(path, raftRole)) ? [raftRole, dataRole] : [dataRole]
    for (const role of roles) {
      yield* Effect.acquireRelease(
        attempt(path, () => lockOf(path, role)),
        (lock) => Effect.sync(lock.abandon)
      )
    }
    const file = yield* attempt(path, () => inspect(folder, roles))
    if (file !== undefined) files.push(file)
  }
  if (files.length === 0) return undefined
  // After a failure, the copies may be wrong or fill the disk. A failed removal must not hide that failure.
  const removeCopies = Effect.ignore(Effect.try(() => files.forEach(({ path }) => void removeCopy(path))))
  return {
    check: attempt(files[0]!.path, () => checkAll(files)),
    run: (onStep) => Effect.tapError(convertAll(files, onStep), () => removeCopies)
  }
})
