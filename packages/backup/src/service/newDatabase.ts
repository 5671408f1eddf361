/**
 * The check of a start (checkStart.ts) for a database without keys that has never used an archive. Such a database has
 * nothing to serve, so it waits for the archive's answer, and is refused if none comes.
 */

import { hasDatabase, hasStage } from "@reefkv/embedded/tools"
import { Clock, Effect, Result } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { hasNoKeys } from "../base/restoreBase.ts"
import { BackupError, codeOf } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { readRestoreMark } from "../endpoint/restoreMark.ts"
import type { LogHead } from "../log/LogObject.ts"
import { findAbandonedAtMs, waitingAdvice } from "../ownership/firstBase.ts"
import { declareDeadAdvice, shellWord } from "../ownership/states.ts"
import { findLog, isManualBackup } from "../replay/chooseSource.ts"
import { isNew } from "../replay/restoreIfEmpty.ts"
import { onlyClaims } from "../writer/marks.ts"

const repeatsMax = 2

/** The words by which a refusal of a start is recognized in a status report. */
export const refusalText = "does not start, because"

/** True if the database has no keys, and no writer of it has ever joined an archive. */
export const isUnused = Effect.fnUntraced(function* (endpoint: BackupEndpoint) {
  if ((yield* onlyClaims(endpoint)) === undefined || (yield* readRestoreMark(endpoint)) !== undefined) return false
  return yield* hasNoKeys(endpoint)
})

/** Refuses a database beside a log that has no base yet, and whose writer may still complete it. */
export const besideFirstBase = (archive: Archive, noun: BackupEndpoint["noun"], last: LogHead, abandonedAtMs: number) =>
  new BackupError({
    code: "behind-archive",
    message: `this ${noun} ${refusalText} another database has begun a backup in ${archive.name}, which cannot be restored yet. Name a new archive. ${waitingAdvice(abandonedAtMs, "replaces its backup")}${declareDeadAdvice(archive, last)}`
  })

/** Refuses a database beside a backup that no database can continue. A restore would not end this refusal. */
export const besideOtherBackup = (noun: BackupEndpoint["noun"], cause: string) =>
  new BackupError({ code: "behind-archive", message: `this ${noun} ${refusalText} ${cause}` })

const besideData = ({ name }: Archive, noun: BackupEndpoint["noun"]) => {
  const how =
    noun === "cluster"
      ? "with the option restoreIfEmpty or with `reefkv ctl restore`"
      : `with \`reefkv ctl --data DIRECTORY restore ${shellWord(name)}\`, or into memory with the option restoreIfEmpty`
  return new BackupError({
    code: "behind-archive",
    message: `this ${noun} is new and empty, but its archive ${name} has data. If its volume is not mounted, mount it. Otherwise restore the archive ${how}, or name a new archive`
  })
}

/** Returns the refusal of a new database, or undefined if the archive is empty or abandoned. */
const findRefusal = Effect.fnUntraced(function* (archive: Archive, noun: BackupEndpoint["noun"]) {
  const log = yield* findLog(archive)
  if (log === undefined) {
    const cause = `${archive.name} holds a manual backup: name another archive`
    return (yield* isManualBackup(archive)) ? besideOtherBackup(noun, cause) : undefined
  }
  if (log.damage !== undefined || log.timeline.bases.length > 0) return besideData(archive, noun)
  const abandonedAtMs = yield* findAbandonedAtMs(archive, log.timeline)
  if ((yield* Clock.currentTimeMillis) >= abandonedAtMs) return undefined
  return besideFirstBase(archive, noun, log.timeline.last, abandonedAtMs)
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
