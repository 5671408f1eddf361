/** Restores a continuous archive into the directory of an embedded database. The database appears whole or not at all. */
import { resolve } from "node:path"
import type { Archive } from "@reefkv/archive/internal"
import type { KvError } from "@reefkv/client"
import { hasDatabase, hasStage, lockForRestore, makeToolClient, openStage } from "@reefkv/client/internal/embedded"
import { Effect, Result } from "effect"
import type { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { embeddedEndpoint } from "../endpoint/embeddedEndpoint.ts"
import { readRestoreMark } from "../endpoint/restoreMark.ts"
import { newSource, type ReplayOptions, requireLog, resumedSource } from "./chooseSource.ts"
import { downloadedOnce } from "./Downloads.ts"
import { finishedFirst, inStage } from "./inStage.ts"
import type { Restored } from "./Restored.ts"
import { waiting } from "./RestoreProgress.ts"
import { restoreAt, restoreSource, type SourceOptions } from "./restoreAt.ts"
import { asAutomatic, findLogUnlessEmpty, type IfEmptyOptions, isNew, restoreIfEmpty } from "./restoreIfEmpty.ts"
import { toBackupError } from "./Source.ts"

/** The store shares its thread with the restore. */
const jobsDefault = 2
const waitingForLock = waiting("another process is restoring this directory")
/** The owner of a shared directory may be ending, and another process then answers. */
const checkRepeatsMax = 2

/** Returns undefined if another process has given the directory a database meanwhile. */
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

/** A directory that has a database is restored in place, and only if that database is empty. */
export const restoreDirectory = Effect.fnUntraced(
  function* (given: Archive, path: string, options: ReplayOptions = {}) {
    const archive = yield* downloadedOnce(given)
    const directory = resolve(path)
    if (yield* hasDatabase(directory)) {
      const clients = yield* makeToolClient(directory)
      // The directory belongs to other programs, so their writes are assumed.
      const target = { ...(yield* embeddedEndpoint(clients, clients.embedded)), isOnlyWriter: undefined }
      return yield* restoreAt(archive, target, options)
    }
    // A wrong archive or time must leave nothing behind.
    if (!hasStage(directory)) yield* newSource(archive, yield* requireLog(archive), options.at)
    return (yield* restoreStaged(directory, archive, options)) ?? (yield* finishedFirst(directory))
  },
  (restore): Effect.Effect<Restored, BackupError | KvError> => Effect.mapError(Effect.scoped(restore), toBackupError)
)

/**
 * Call it before the store opens. It returns undefined if the directory has a database, or if the archive is empty. In the first
 * case the archive is not contacted. Any number of processes may call it at once: one restores, and the others wait.
 */
export const restoreDirectoryIfEmpty = Effect.fnUntraced(
  function* (path: string, given: Archive, options: IfEmptyOptions = {}) {
    const archive = yield* downloadedOnce(given)
    const directory = resolve(path)
    if (yield* hasDatabase(directory)) return undefined
    if (!hasStage(directory)) {
      const source = yield* Effect.result(
        Effect.flatMap(findLogUnlessEmpty(archive, options), (log) =>
          log ? newSource(archive, log, undefined) : Effect.undefined
        )
      )
      // Another process may have found the archive empty, created the database, and begun to write the archive.
      if (yield* hasDatabase(directory)) return undefined
      if (Result.isFailure(source)) return yield* source.failure
      if (source.success === undefined) return undefined
    }
    return yield* restoreStaged(directory, archive, { ...options, isAutomatic: true })
  },
  (restore, _path, _archive, options): Effect.Effect<Restored | undefined, BackupError | KvError> =>
    asAutomatic(Effect.scoped(restore), options)
)

/** The journal is read last: it exists before the first key of a restore, and until after the last one. */
const needsRestore = Effect.fnUntraced(function* (endpoint: BackupEndpoint) {
  const wasNew = yield* isNew(endpoint)
  const mark = yield* readRestoreMark(endpoint)
  // A restore that a user has begun is that user's to continue, and `open` warns of it.
  return mark === undefined ? wasNew : mark.isAutomatic === true
})

/**
 * Call it after the store of a directory has opened, before the program gets it. It restores a database that exists but is new,
 * such as one that a build step has only opened. Other processes may have that database open, so it is filled in place. Its
 * journal makes `open` refuse it until the restore is complete. One process restores, and the others that call this wait.
 */
export const restoreOpenIfEmpty = Effect.fnUntraced(function* (
  directory: string,
  endpoint: BackupEndpoint,
  archive: Archive,
  options: IfEmptyOptions = {}
) {
  if (!(yield* Effect.retry(needsRestore(endpoint), { times: checkRepeatsMax }))) return undefined
  yield* lockForRestore(directory, () => options.onProgress?.(waitingForLock))
  return yield* restoreIfEmpty(endpoint, archive, { jobs: jobsDefault, ...options })
}, Effect.scoped)
