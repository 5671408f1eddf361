/** Restores a continuous archive into the directory of an embedded database. The database appears whole or not at all. */
import { resolve } from "node:path"
import type { KvError } from "@reefkv/client"
import { makeToolClient } from "@reefkv/embedded"
import { hasDatabase, hasStage, lockForRestore, openStage } from "@reefkv/embedded/tools"
import { Effect, Result } from "effect"
import type { Archive } from "../archive/Archive.ts"
import type { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { embeddedEndpoint } from "../endpoint/embeddedEndpoint.ts"
import { readRestoreMark } from "../endpoint/restoreMark.ts"
import { checkNewcomer } from "../ownership/states.ts"
import { newSource, type ReplayOptions, requireLog, resumedSource } from "./chooseSource.ts"
import { downloadedOnce } from "./Downloads.ts"
import { finishedFirst, inStage } from "./inStage.ts"
import type { Restored } from "./Restored.ts"
import { PreviousEnded } from "./RestoreJournal.ts"
import { waiting } from "./RestoreProgress.ts"
import { restoreAt, restoreSource, type SourceOptions } from "./restoreAt.ts"
import { asAutomatic, findLogUnlessEmpty, type IfEmptyOptions, isNew, restoreIfEmpty } from "./restoreIfEmpty.ts"
import { toBackupError } from "./Source.ts"

/** The default number of concurrent writes. It is low because the store shares its thread with the restore. */
const jobsDefault = 2
const waitingForLock = waiting("another process is restoring this directory")
/**
 * How often the check whether a restore is needed is retried. It can fail while the process that owns a shared
 * directory exits, after which another process answers.
 */
const checkRepeatsMax = 2

/**
 * Restores into a staging database, and publishes it as the directory. Returns undefined if another process has created
 * a database in the directory meanwhile.
 */
const restoreStaged = Effect.fnUntraced(function* (directory: string, archive: Archive, given: SourceOptions) {
  const options = { ...given, jobs: given.jobs ?? jobsDefault }
  const stage = yield* openStage(directory, () => given.onProgress?.(waitingForLock))
  if (stage === undefined) return undefined
  const log = yield* requireLog(archive)
  return yield* inStage(stage, {
    onLoaded: options.onLoaded,
    begin: newSource(archive, log, options.at),
    resume: (target, found) => resumedSource(archive, log, target, found, options),
    run: (source, target, found) => restoreSource(source, target, found, options)
  })
}, Effect.scoped)

/**
 * Restores a continuous archive into a directory. If the directory already has a database, that database must be empty,
 * and is restored in place.
 */
export const restoreDirectory = Effect.fnUntraced(
  function* (given: Archive, path: string, options: ReplayOptions = {}) {
    const archive = yield* downloadedOnce(given)
    const directory = resolve(path)
    if (yield* hasDatabase(directory)) {
      const clients = yield* makeToolClient(directory)
      // Assume that there were other writes, because other programs can have the directory open.
      const target = { ...(yield* embeddedEndpoint(clients, clients.embedded)), isOnlyWriter: undefined }
      return yield* restoreAt(archive, target, options)
    }
    // Validate the archive and the time first, so that a mistake leaves no staging directory behind.
    if (!hasStage(directory)) yield* newSource(archive, yield* requireLog(archive), options.at)
    return (yield* restoreStaged(directory, archive, options)) ?? (yield* finishedFirst(directory))
  },
  (restore): Effect.Effect<Restored, BackupError | KvError> => Effect.mapError(Effect.scoped(restore), toBackupError)
)

/**
 * Restores the archive into a directory that has no database. Call it before the store opens. Returns undefined if the
 * directory has a database, without contacting the archive, or if the archive is empty. Any number of processes may
 * call it at once: one restores, and the others wait.
 */
export const restoreDirectoryIfEmpty = Effect.fnUntraced(
  function* (path: string, given: Archive, options: IfEmptyOptions = {}) {
    const archive = yield* downloadedOnce(given)
    const directory = resolve(path)
    if (yield* hasDatabase(directory)) return undefined
    if (!hasStage(directory)) {
      const source = yield* Effect.result(
        Effect.flatMap(findLogUnlessEmpty(archive, options), (log) =>
          log
            ? Effect.tap(newSource(archive, log, undefined), checkNewcomer(archive, log.timeline, "container"))
            : Effect.undefined
        )
      )
      // Check the directory again: another process may have found the archive empty, created the database, and begun to
      // write the archive.
      if (yield* hasDatabase(directory)) return undefined
      if (Result.isFailure(source)) return yield* source.failure
      if (source.success === undefined) return undefined
    }
    return yield* restoreStaged(directory, archive, { ...options, isAutomatic: true })
  },
  (restore, _path, _archive, options): Effect.Effect<Restored | undefined, BackupError | KvError> =>
    asAutomatic(Effect.scoped(restore), options)
)

/**
 * True if the database is new, or has an unfinished automatic restore. The restore's journal is read after the keys,
 * because it exists from before the first key until after the last key.
 */
const needsRestore = Effect.fnUntraced(function* (endpoint: BackupEndpoint) {
  const wasNew = yield* isNew(endpoint)
  const mark = yield* readRestoreMark(endpoint)
  // Do not continue a restore that a user has begun. That is left to the user, and calls are refused until then.
  return mark === undefined ? wasNew : mark.isAutomatic === true
})

/**
 * Restores the archive into a database that exists but is new, such as a database that a build step has only opened.
 * Call it after the directory's store has opened, and before the program gets the database.
 *
 * The database is filled in place, because other processes may have it open. The restore's journal makes `open` refuse
 * the database until the restore is complete. If several processes call this, one restores and the others wait.
 */
export const restoreOpenIfEmpty = Effect.fnUntraced(function* (
  directory: string,
  endpoint: BackupEndpoint,
  archive: Archive,
  options: IfEmptyOptions = {}
) {
  if (!(yield* Effect.retry(needsRestore(endpoint), { times: checkRepeatsMax }))) return undefined
  yield* lockForRestore(directory, () => options.onProgress?.(waitingForLock))
  // An earlier automatic restore held the same lock, so it has ended.
  return yield* Effect.provideService(
    restoreIfEmpty(endpoint, archive, { jobs: jobsDefault, ...options }),
    PreviousEnded,
    true
  )
}, Effect.scoped)
