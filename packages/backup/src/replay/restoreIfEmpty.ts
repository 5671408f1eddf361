/** Fills a new cluster, or a store in memory, from the archive that it is going to write to. */
import { type Archive, tellingSilence } from "@reefkv/archive/internal"
import type { KvError } from "@reefkv/client"
import { Clock, Effect } from "effect"
import { firstKeyOf } from "../base/restoreBase.ts"
import { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { beforePlanMs, findAbandonedAtMs } from "../log/firstBase.ts"
import { timeText } from "../log/Timeline.ts"
import { hasMarks } from "../writer/marks.ts"
import { findLog, isManualBackup, newSource, requireLog, resumedSource } from "./chooseSource.ts"
import type { Restored } from "./Restored.ts"
import { findJournal } from "./RestoreJournal.ts"
import { waiting } from "./RestoreProgress.ts"
import { restoreSource, type SourceOptions } from "./restoreAt.ts"
import { DeletedSource, toBackupError } from "./Source.ts"

export type IfEmptyOptions = Pick<SourceOptions, "jobs" | "onLoaded" | "onProgress" | "onWritten">

const firstBasePollMs = 1_000
/** A restore that always takes longer than a base is kept would never end. */
const restartsMax = 5

/**
 * Returns undefined only if the archive has answered that it is empty, or if it was abandoned before its first base (log/firstBase.ts).
 * Every doubt is an error, never an empty database.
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
    if (waitedMs > beforePlanMs) {
      return yield* new BackupError({
        message: `${archive.name} cannot be restored, because ${cause}. Let that database complete it. If it writes nothing more, a start after ${timeText(abandonedAtMs)} begins with an empty database`
      })
    }
    onProgress?.(waiting(cause))
    yield* Effect.sleep(firstBasePollMs)
  }
})

/** A target that has ever written to an archive is not new, because its user may have deleted all keys on purpose. */
export const isNew = Effect.fnUntraced(function* (endpoint: BackupEndpoint) {
  return !(yield* hasMarks(endpoint)) && (yield* firstKeyOf(endpoint)) === undefined
})

/**
 * A program that is starting waits for the restore, so its progress also says when the archive is silent. If retention deletes the
 * base, `restore` runs again. A new directory then discards its keys, and any other target refuses if it has got some.
 */
export const asAutomatic = <A, E>(restore: Effect.Effect<A, E>, { onProgress }: IfEmptyOptions = {}) =>
  Effect.mapError(
    tellingSilence(
      Effect.retry(restore, { while: (error) => error instanceof DeletedSource, times: restartsMax }),
      (note) => onProgress?.(waiting(note))
    ),
    toBackupError
  )

/** Returns undefined if the target is not new, or if the archive is empty. In the first case the archive is not contacted. */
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
    // Another process of a shared directory may have found the archive empty, and begun to write it.
    if (!(yield* isNew(endpoint))) return undefined
    const log = yield* Effect.fromResult(reading)
    return log && (yield* restoreSource(yield* newSource(archive, log, undefined), endpoint, found, options))
  },
  (restore, _endpoint, _archive, options): Effect.Effect<Restored | undefined, BackupError | KvError> =>
    asAutomatic(restore, options)
)
