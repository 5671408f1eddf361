/**
 * Fills a directory with a database that appears whole or not at all. The directory itself may be a mount point, which cannot
 * be renamed, so the database is built in a folder inside it:
 *
 *   .restoring/database/ ──one rename──▶ .restored/database/ ──a move of each part──▶ store/ and scheduler/
 *
 * `open` refuses a directory that has one of these two folders. After a crash, the next restore continues in `.restoring`, or
 * finishes the moves. A file lock lets one process work at a time.
 */
import { copyFileSync, existsSync, readdirSync, renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import {
  codeOf,
  ensureFolder,
  makeDirectory,
  refuseForeignLinks,
  renameFile,
  syncDirectory,
  syncFile
} from "@reefkv/disk/internal"
import { EngineError } from "@reefkv/engine"
import type { KvError } from "@reefkv/network-client/internal"
import { Effect, type Scope } from "effect"
import { load } from "../engines/builtIn.ts"
import { checkDirectory, namesInPart, PARTS, restoredFolder, restoringFolder } from "./engines.ts"
import { changeFiles } from "./fileErrors.ts"
import { verifyFileCopy } from "./verifyFileCopy.ts"

const lockName = ".restore.lock"
const databaseName = "database"
const retryLockMs = 100

export interface Stage {
  /** The directory in which the database is built. It can have the work of an interrupted restore. */
  readonly path: string
  /** Deletes that work. */
  readonly clear: Effect.Effect<void, KvError>
  /** Makes it the database of the directory. Its store must be closed. */
  readonly publish: Effect.Effect<void, KvError>
}

const onFiles = <A>(directory: string, work: () => A) => changeFiles(`cannot restore into ${directory}`, work)

const hasParts = (directory: string): boolean =>
  PARTS.some((part) => existsSync(join(directory, part)) && namesInPart(join(directory, part)).length > 0)

/**
 * Returns true if the directory has a whole database, and fails if a store must not write into it. The parts are looked at first:
 * they are whole if `.restored` is absent afterwards.
 */
export const hasDatabase = (directory: string): Effect.Effect<boolean, KvError> =>
  Effect.andThen(
    checkDirectory(directory),
    onFiles(directory, () => hasParts(directory) && !existsSync(join(directory, restoredFolder)))
  )

/** Returns true if an earlier restore into the directory has begun and has not finished. */
export const hasStage = (directory: string): boolean =>
  [restoringFolder, restoredFolder].some((name) => existsSync(join(directory, name)))

/** A part that exists can be a mount point or a link, so its files are moved one by one. The step is safe to repeat. */
const movePart = (from: string, to: string): void => {
  if (!existsSync(to)) return void renameSync(from, to)
  for (const name of readdirSync(from)) {
    try {
      renameSync(join(from, name), join(to, name))
    } catch (cause) {
      if (codeOf(cause) !== "EXDEV") throw cause
      copyFileSync(join(from, name), join(to, name))
      syncFile(join(to, name))
      verifyFileCopy(join(from, name), join(to, name))
    }
  }
  syncDirectory(to)
}

const finishMoves = (directory: string): void => {
  const restored = join(directory, restoredFolder)
  // The scheduler is first, because every release refuses a directory that has a scheduler and no store.
  for (const part of ["scheduler", "store"]) {
    const from = join(restored, databaseName, part)
    if (existsSync(from)) movePart(from, join(directory, part))
    syncDirectory(directory)
  }
  rmSync(restored, { recursive: true })
  syncDirectory(directory)
}

/** Waits while another process has the lock. The operating system releases the lock of a killed process. */
export const lockForRestore = Effect.fnUntraced(function* (directory: string, onWait: () => void) {
  yield* onFiles(directory, () => refuseForeignLinks(directory, (name) => name === lockName))
  const { takeLock } = yield* load(() => import("@reefkv/engine-sqlite/internal"))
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

/** Returns undefined if the directory has a database when its lock is free. The lock is held until the scope closes. */
export const openStage = Effect.fnUntraced(function* (
  directory: string,
  onWait: () => void
): Effect.fn.Return<Stage | undefined, KvError, Scope.Scope> {
  const restoring = join(directory, restoringFolder)
  const path = join(restoring, databaseName)
  /** The database inherits the rights of the directory through these two folders. */
  const makeFolders = (): void => {
    ensureFolder(restoring)
    ensureFolder(path)
    syncDirectory(restoring)
    syncDirectory(directory)
  }
  yield* onFiles(directory, () => {
    makeDirectory(directory)
    refuseForeignLinks(directory, (name) => [restoringFolder, restoredFolder].includes(name))
  })
  yield* lockForRestore(directory, onWait)
  if (existsSync(join(directory, restoredFolder))) yield* onFiles(directory, () => finishMoves(directory))
  if (yield* hasDatabase(directory)) return undefined
  yield* onFiles(directory, makeFolders)
  return {
    path,
    // The folder stays, so that the directory never looks new. The rename removes the old database in one step.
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
