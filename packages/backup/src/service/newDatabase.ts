/**
 * The check of a start (checkStart.ts) for a database without keys that has never used an archive. Such a database has
 * nothing to serve, so it waits for the archive's answer, and is refused if none comes.
 */

import { hasDatabase, hasStage } from "@reefkv/embedded/tools"
import { Clock, Effect, Result } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { BackupError, codeOf } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { readRestoreMark } from "../endpoint/restoreMark.ts"
import { findAbandonedAtMs } from "../log/firstBase.ts"
import { timeText } from "../log/Timeline.ts"
import { findLog, isManualBackup } from "../replay/chooseSource.ts"
import { isNew } from "../replay/restoreIfEmpty.ts"

const repeatsMax = 2

/** The words by which a refusal of a start is recognized in a status report. */
export const refusalText = "does not start, because"

/** Refuses a database beside a log that has no base yet, and whose writer may still complete it. */
export const besideFirstBase = ({ name }: Archive, noun: BackupEndpoint["noun"], abandonedAtMs: number) =>
  new BackupError({
    code: "behind-archive",
    message: `this ${noun} ${refusalText} another database has begun a backup in ${name}, which cannot be restored yet. Name a new archive. If that database writes nothing more, a start after ${timeText(abandonedAtMs)} replaces its backup`
  })

const besideData = ({ name }: Archive, noun: BackupEndpoint["noun"]) => {
  const how =
    noun === "cluster"
      ? "with the option restoreIfEmpty or with `reefkv ctl restore`"
      : "first with `reefkv ctl restore`"
  return new BackupError({
    code: "behind-archive",
    message: `this ${noun} is new and empty, but its archive ${name} has data. If its volume is not mounted, mount it. Otherwise restore the archive ${how}, or name a new archive`
  })
}

/** Returns the refusal of a new database, or undefined if the archive is empty or abandoned. */
const findRefusal = Effect.fnUntraced(function* (archive: Archive, noun: BackupEndpoint["noun"]) {
  const log = yield* findLog(archive)
  if (log === undefined) return (yield* isManualBackup(archive)) ? besideData(archive, noun) : undefined
  if (log.damage !== undefined || log.timeline.bases.length > 0) return besideData(archive, noun)
  const abandonedAtMs = yield* findAbandonedAtMs(archive, log.timeline)
  return (yield* Clock.currentTimeMillis) < abandonedAtMs ? besideFirstBase(archive, noun, abandonedAtMs) : undefined
})

/**
 * Fails if the database is new, unless the archive has answered that it has no data. `isStillNew` is asked again after
 * the archive, because another process may have created the database and begun its backup meanwhile. Returns
 * true if the database is new and the archive has no data.
 */
const refuseBesideData = Effect.fnUntraced(function* <E>(
  archive: Archive,
  isStillNew: Effect.Effect<boolean, E>,
  noun: BackupEndpoint["noun"] = "database"
) {
  if (!(yield* isStillNew)) return false
  const found = yield* Effect.result(findRefusal(archive, noun))
  if (Result.isSuccess(found) && found.success === undefined) return true
  if (!(yield* isStillNew)) return false
  if (Result.isFailure(found)) {
    const { failure } = found
    const isAway = failure.reason === "unreachable" || failure.reason === "unavailable"
    const message = `a new ${noun} opens only if its archive is known to be empty: ${failure.message}`
    return yield* new BackupError({ message, code: codeOf(failure), ...(isAway && { reason: "unavailable" }) })
  }
  return yield* found.success ?? besideData(archive, noun)
})

/** Call it before the store opens, so that a refusal creates no directory. Returns true if it has checked the archive. */
export const checkNewDirectory = Effect.fnUntraced(function* (directory: string, archive: Archive) {
  const isAbsent = Effect.map(hasDatabase(directory), (has) => !has && !hasStage(directory))
  yield* refuseBesideData(archive, isAbsent)
  return yield* isAbsent
})

/** Checks a database that is open. One that is half restored opens, so that its restore can continue. */
export const checkNewDatabase = (endpoint: BackupEndpoint, archive: Archive) => {
  const isEmpty = Effect.gen(function* () {
    return (yield* readRestoreMark(endpoint)) === undefined && (yield* isNew(endpoint))
  })
  return refuseBesideData(archive, Effect.retry(isEmpty, { times: repeatsMax }), endpoint.noun)
}
