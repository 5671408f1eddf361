/**
 * The checks of `open` for the option `backup` without `restoreIfEmpty`. Such a database writes without asking its
 * archive, so `open` refuses one whose writes would begin a second history beside the archive's.
 */

import { hasDatabase, hasStage } from "@reefkv/embedded/tools"
import { Effect, Option, Result } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { BackupError, codeOf } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { readRestoreMark } from "../endpoint/restoreMark.ts"
import { readHandoverRecord } from "../handover/HandoverRecord.ts"
import { awayMs } from "../handover/timing.ts"
import { isHeld } from "../log/Holder.ts"
import { readTimeline } from "../log/Timeline.ts"
import { findLog, isManualBackup } from "../replay/chooseSource.ts"
import { isNew } from "../replay/restoreIfEmpty.ts"
import { readMarks } from "../writer/marks.ts"
import { contentOf, decodeRestored } from "../writer/takeover.ts"

const repeatsMax = 2

/** A log without a base backup has nothing to restore, and the writer decides whether it may be replaced. */
const hasData = Effect.fnUntraced(function* (archive: Archive) {
  const log = yield* findLog(archive)
  return log === undefined ? yield* isManualBackup(archive) : log.damage !== undefined || log.timeline.bases.length > 0
})

/**
 * Fails if the database is new, unless the archive has answered that it has no data. `isStillNew` is asked again after
 * the archive, because another process may have created the database and begun its backup meanwhile.
 */
const refuseBesideData = Effect.fnUntraced(function* <E>(
  archive: Archive,
  isStillNew: Effect.Effect<boolean, E>,
  noun: BackupEndpoint["noun"] = "database"
) {
  if (!(yield* isStillNew)) return
  const found = yield* Effect.result(hasData(archive))
  if ((Result.isSuccess(found) && !found.success) || !(yield* isStillNew)) return
  if (Result.isFailure(found)) {
    const { failure } = found
    const isAway = failure.reason === "unreachable" || failure.reason === "unavailable"
    const message = `a new ${noun} opens only if its archive is known to be empty: ${failure.message}`
    return yield* new BackupError({ message, code: codeOf(failure), ...(isAway && { reason: "unavailable" }) })
  }
  // `ctl restore` needs a running cluster.
  const how = noun === "cluster" ? "with the option restoreIfEmpty" : "first with `reefkv ctl restore`"
  return yield* new BackupError({
    message: `this ${noun} is new and empty, but its archive ${archive.name} has data. If its volume is not mounted, mount it. Otherwise restore the archive ${how}, or name a new archive`
  })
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

/**
 * Fails if a directory leaves the handovers although another database has held the archive after it. If the archive
 * cannot be read, the directory opens, and its writer reports what it finds later.
 */
const checkLastHolder = Effect.fnUntraced(function* (endpoint: BackupEndpoint, archive: Archive) {
  const refuse = (cause: string) =>
    new BackupError({
      message: `${cause}. Stop the other databases of ${archive.name}, open this one as an embedded database with restoreIfEmpty, write to it, and close it. Then try again`
    })
  const record = yield* readHandoverRecord(endpoint)
  if (record?.position?.isMixed === true) return yield* refuse("this standby has not finished replacing its rows")
  const timeline = Option.getOrUndefined(yield* Effect.option(Effect.timeout(readTimeline(archive), awayMs)))
  if (timeline === undefined || timeline.last.log !== record?.log) return
  const { last } = timeline
  const marks = yield* readMarks(endpoint)
  if (marks.hasClaimed(last) || marks.highestClaim(last.log) > last.number) return
  if (decodeRestored(marks.restoredText(last.log))?.content === contentOf(timeline) && !isHeld(last.holder)) return
  // The record is gone if another process of this directory has continued the log since it was read.
  if (marks.isInHandovers) return yield* refuse("another database has held the archive after this one")
})

/**
 * Checks a database that is open, and returns true if it takes part in handovers. The archive is read only then, or if
 * the database is new. A damaged database is not new, and its writer reports the damage.
 */
export const checkPlainOpen = Effect.fnUntraced(
  function* (endpoint: BackupEndpoint, archive: Archive) {
    // Retry, because the owner of a shared directory may be exiting, and another process then answers.
    const { isInHandovers } = yield* Effect.retry(readMarks(endpoint), { times: repeatsMax })
    if (isInHandovers) yield* checkLastHolder(endpoint, archive)
    else yield* checkNewDatabase(endpoint, archive)
    return isInHandovers
  },
  Effect.catchIf(
    (error) => error._tag === "KvError" && error.code === "damaged",
    () => Effect.succeed(false)
  )
)
