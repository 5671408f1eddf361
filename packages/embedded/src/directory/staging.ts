/**
 * Creates a database in a directory atomically. The directory itself may be a mount point, which cannot be renamed, so
 * the database is built in a folder inside it:
 *
 *   .restoring/database/ ──one rename──▶ .restored/database/ ──a move of each part──▶ store/ and scheduler/
 *
 * `open` refuses a directory that contains `.restoring` or `.restored`. After a crash, the next restore continues in
 * `.restoring`, or finishes the moves. A file lock ensures that only one process restores at a time.
 */
import { copyFileSync, existsSync, readdirSync, renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import {
  adoptFiles,
  codeOf,
  ensureFolder,
  makeDataDirectory,
  refuseForeignLinks,
  renameFile,
  syncDirectory,
  syncFile
} from "@reefkv/base"
import type { KvError } from "@reefkv/client"
import { EngineError } from "@reefkv/engine"
import { Effect, type Scope } from "effect"
import { load } from "../engines/builtIn.ts"
import { checkDirectory, namesInPart, PARTS, restoredFolder, restoringFolder } from "./engines.ts"
import { cannotOpen, changeFiles } from "./fileErrors.ts"
import { upgradeDirectory } from "./upgrade.ts"
import { verifyFileCopy } from "./verifyFileCopy.ts"

const lockName = ".restore.lock"
const databaseName = "database"
const retryLockMs = 100

export interface Stage {
  /** The directory in which the database is built. It may contain the work of an interrupted restore. */
  readonly path: string
  /** Deletes everything in `path`. */
  readonly clear: Effect.Effect<void, KvError>
  /** Moves the staged database into place. Its store must be closed. */
  readonly publish: Effect.Effect<void, KvError>
}

const onFiles = <A>(directory: string, work: () => A) => changeFiles(`cannot restore into ${directory}`, work)

const hasParts = (directory: string): boolean =>
  PARTS.some((part) => existsSync(join(directory, part)) && namesInPart(join(directory, part)).length > 0)

/**
 * Returns true if the directory has a complete database. Fails if the directory belongs to something else. The order of
 * the checks matters during a concurrent restore: parts that were seen first are complete if `.restored` is absent
 * afterwards.
 */
export const hasDatabase = (directory: string): Effect.Effect<boolean, KvError> =>
  Effect.andThen(
    checkDirectory(directory),
    onFiles(directory, () => hasParts(directory) && !existsSync(join(directory, restoredFolder)))
  )

/** Returns true if an earlier restore into the directory has begun and has not finished. */
export const hasStage = (directory: string): boolean =>
  [restoringFolder, restoredFolder].some((name) => existsSync(join(directory, name)))

/**
 * Moves a part into place. An existing destination may be a mount point or a link, so it is filled file by file. Safe
 * to repeat after a crash.
 */
const movePart = (from: string, to: string): void => {
  if (!existsSync(to)) return void renameSync(from, to)
  for (const name of readdirSync(from)) {
    try {
      renameSync(join(from, name), join(to, name))
    } catch (cause) {
      if (codeOf(cause) !== "EXDEV") throw cause
      copyFileSync(join(from, name), join(to, name))
      adoptFiles(to, (one) => one === name)
      syncFile(join(to, name))
      verifyFileCopy(join(from, name), join(to, name))
    }
  }
  syncDirectory(to)
}

const finishMoves = (directory: string): void => {
  const restored = join(directory, restoredFolder)
  // Move the scheduler first. A crash in between then leaves a scheduler without a store, which every release refuses
  // to open.
  for (const part of ["scheduler", "store"]) {
    const from = join(restored, databaseName, part)
    if (existsSync(from)) movePart(from, join(directory, part))
    syncDirectory(directory)
  }
  rmSync(restored, { recursive: true })
  syncDirectory(directory)
}

/**
 * Takes the restore lock until the scope closes, and waits while another process holds it. The operating system
 * releases the lock of a killed process.
 */
export const lockForRestore = Effect.fnUntraced(function* (directory: string, onWait: () => void) {
  yield* onFiles(directory, () => refuseForeignLinks(directory, (name) => name === lockName))
  const { takeLock } = yield* load(() => import("@reefkv/engine-sqlite"))
  const attempt = onFiles(directory, () => {
    try {
      return takeLock(join(directory, lockName))
    } catch (cause) {
      if (cause instanceof EngineError && cause.reason === "locked") return undefined
      throw cause
    }
  })
  while ((yield* Effect.acquireRelease(attempt, (lock) => Effect.sync(() => lock?.abandon()))) === undefined) {
    onWait()
    yield* Effect.sleep(retryLockMs)
  }
})

/**
 * Takes the restore lock until the scope closes, and prepares the staging folder. Returns undefined if the directory
 * already has a database by then.
 */
export const openStage = Effect.fnUntraced(function* (
  directory: string,
  onWait: () => void
): Effect.fn.Return<Stage | undefined, KvError, Scope.Scope> {
  const restoring = join(directory, restoringFolder)
  const path = join(restoring, databaseName)
  /** Creates the two staging folders, through which the database inherits the directory's owner and permissions. */
  const makeFolders = (): void => {
    ensureFolder(restoring)
    ensureFolder(path)
    syncDirectory(restoring)
    syncDirectory(directory)
  }
  yield* onFiles(directory, () => {
    makeDataDirectory(directory)
    refuseForeignLinks(directory, (name) => [restoringFolder, restoredFolder].includes(name))
  })
  yield* lockForRestore(directory, onWait)
  if (existsSync(join(directory, restoredFolder))) yield* onFiles(directory, () => finishMoves(directory))
  if (yield* hasDatabase(directory)) return undefined
  yield* onFiles(directory, makeFolders)
  // An earlier release may have begun this restore. No program has used those files, so even a tool upgrades them.
  yield* Effect.mapError(upgradeDirectory(path, { onProgress: () => Effect.void }), (cause) =>
    cannotOpen(path, cause.message, cause)
  )
  return {
    path,
    // `.restoring` itself stays, so that the directory never looks unused. The rename discards the old contents
    // atomically.
    clear: onFiles(directory, () => {
      const aside = join(restoring, "discarded")
      rmSync(aside, { recursive: true, force: true })
      renameFile(path, aside)
      makeFolders()
      rmSync(aside, { recursive: true })
    }),
    publish: onFiles(directory, () => {
      if (hasParts(directory)) throw new Error("another program has created a database in it during the restore")
      renameFile(restoring, join(directory, restoredFolder))
      finishMoves(directory)
    })
  }
})

/**
 * Deletes the work of an unfinished restore, and returns whether there was any. Takes the restore lock until the scope
 * closes.
 */
export const discardStage = Effect.fnUntraced(function* (directory: string, onWait: () => void) {
  if (!hasStage(directory)) return false
  yield* onFiles(directory, () =>
    refuseForeignLinks(directory, (name) => [restoringFolder, restoredFolder].includes(name))
  )
  yield* lockForRestore(directory, onWait)
  return yield* onFiles(directory, () => {
    const [restoring, restored] = [join(directory, restoringFolder), join(directory, restoredFolder)]
    // A database in `.restored` is complete, and some of its parts may be in place already.
    if (existsSync(restored))
      throw new Error("its restore has all data, and only has to move it. Run that restore again")
    if (!existsSync(restoring)) return false
    // Rename the database first, so that no restore resumes from a part of its files. `.restoring` goes last.
    const aside = join(restoring, "discarded")
    rmSync(aside, { recursive: true, force: true })
    if (existsSync(join(restoring, databaseName))) renameFile(join(restoring, databaseName), aside)
    syncDirectory(restoring)
    rmSync(restoring, { recursive: true })
    syncDirectory(directory)
    return true
  })
})
