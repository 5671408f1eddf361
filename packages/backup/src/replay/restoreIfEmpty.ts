/** Fills a new cluster, or a store in memory, from the archive that it is going to write to. */

import type { KvError } from "@reefkv/client"
import { Clock, Effect } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { tellingSilence } from "../archive/silence.ts"
import { hasNoKeys } from "../base/restoreBase.ts"
import { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { beforePlanMs, findAbandonedAtMs, waitingAdvice } from "../ownership/firstBase.ts"
import { checkNewcomer, declareDeadAdvice } from "../ownership/states.ts"
import { hasMarks } from "../writer/marks.ts"
import { findLog, isManualBackup, newSource, requireLog, resumedSource } from "./chooseSource.ts"
import type { Restored } from "./Restored.ts"
import { findJournal } from "./RestoreJournal.ts"
import { waiting } from "./RestoreProgress.ts"
import { OutdatedSource } from "./replaceWriter.ts"
import { restoreSource, type SourceOptions } from "./restoreAt.ts"
import { DeletedSource, toBackupError } from "./Source.ts"

export type IfEmptyOptions = Pick<SourceOptions, "jobs" | "onLoaded" | "onProgress" | "onWritten">

const firstBasePollMs = 1_000
/**
 * How often a restore starts again after retention has deleted its base, or another database has written. Without a
 * limit, a restore that takes longer than bases are kept would never end.
 */
const restartsMax = 5

/**
 * Finds the archive's log. Returns undefined only if the archive has answered that it is empty, or if it was abandoned
 * before its first base (ownership/firstBase.ts). In any doubtful case this fails, rather than letting the database start
 * empty.
 */
export const findLogUnlessEmpty = Effect.fnUntraced(function* (archive: Archive, { onProgress }: IfEmptyOptions) {
  for (let waitedMs = 0; ; waitedMs += firstBasePollMs) {
    const log = yield* findLog(archive)
    if (log === undefined && (yield* isManualBackup(archive))) {
      return yield* new BackupError({
        message: `${archive.name} holds a manual backup. Restore it with \`reefkv ctl restore\`, and choose another place for the continuous backup`
      })
    }
    if (log === undefined || log.damage !== undefined || log.timeline.bases.length > 0) return log
    if (log.timeline.last.holder?.isEmpty === true) return undefined
    const abandonedAtMs = yield* findAbandonedAtMs(archive, log.timeline)
    const cause = "the database that wrote to it has not completed its first base"
    if ((yield* Clock.currentTimeMillis) >= abandonedAtMs) {
      onProgress?.(waiting(`nothing can be restored, because ${cause}. This database starts empty`))
      return undefined
    }
    // Only a holder's base is worth waiting for. Any other writer keeps the archive afterwards too.
    yield* checkNewcomer(archive, log.timeline, "container")
    if (waitedMs > beforePlanMs) {
      return yield* new BackupError({
        message: `${archive.name} cannot be restored, because ${cause}. Let that database complete it. ${waitingAdvice(abandonedAtMs, "begins with an empty database")}${declareDeadAdvice(archive, log.timeline.last)}`
      })
    }
    onProgress?.(waiting(cause))
    yield* Effect.sleep(firstBasePollMs)
  }
})

/**
 * True if the target has no keys and has never written to an archive. An empty target that has written to an archive is
 * not new, because its user may have deleted all keys on purpose.
 */
export const isNew = Effect.fnUntraced(function* (endpoint: BackupEndpoint) {
  return !(yield* hasMarks(endpoint)) && (yield* hasNoKeys(endpoint))
})

/**
 * Wraps a restore for which a starting program waits. The progress callback is also told when the archive does not
 * answer. If retention deletes the base, `restore` runs again: a new directory then discards its keys, and any other
 * target fails if it has already received keys.
 */
export const asAutomatic = <A, E>(restore: Effect.Effect<A, E>, { onProgress }: IfEmptyOptions = {}) =>
  Effect.mapError(
    tellingSilence(
      Effect.retry(restore, {
        while: (error) => error instanceof DeletedSource || error instanceof OutdatedSource,
        times: restartsMax
      }),
      (note) => onProgress?.(waiting(note))
    ),
    toBackupError
  )

/**
 * Restores the archive into a new target, or resumes an automatic restore. Returns undefined if the target is not new,
 * without contacting the archive, or if the archive is empty. Fails with the code `archive-in-use` if the archive's
 * writer may be running. A restored cluster has created the next log object when this returns, so it may serve at once.
 */
export const restoreIfEmpty = Effect.fnUntraced(
  function* (endpoint: BackupEndpoint, archive: Archive, given: IfEmptyOptions = {}) {
    const options = { ...given, isAutomatic: true }
    const found = yield* findJournal(endpoint)
    if (found.journal?.isAutomatic === true) {
      const source = yield* resumedSource(archive, yield* requireLog(archive), endpoint, found, options)
      return yield* restoreSource(source, endpoint, found, options)
    }
    if (found.from !== undefined) {
      return yield* new BackupError({
        message: `the ${endpoint.noun} has an unfinished restore from ${found.from}. If that restore has stopped, run it again`
      })
    }
    if (!(yield* isNew(endpoint))) return undefined
    const reading = yield* Effect.result(findLogUnlessEmpty(archive, given))
    // Check the target again: another process of a shared directory may have found the archive empty, and begun to
    // write it.
    if (!(yield* isNew(endpoint))) return undefined
    const log = yield* Effect.fromResult(reading)
    return log && (yield* restoreSource(yield* newSource(archive, log, undefined), endpoint, found, options))
  },
  (restore, _endpoint, _archive, options): Effect.Effect<Restored | undefined, BackupError | KvError> =>
    asAutomatic(restore, options)
)
