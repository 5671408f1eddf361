/** Applies the check of a start (checkStart.ts) to `open` with the option `backup`, but without `restoreIfEmpty`. */

import { type EmbeddedStore, handoverRecordName } from "@reefkv/embedded"
import { type BackupReport, messageOf } from "@reefkv/wire"
import { Effect, Option } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { answerDeadline } from "../endpoint/schedulerCalls.ts"
import { idOf, readMarks } from "../writer/marks.ts"
import { recordServing, refusedName } from "../writer/servedMark.ts"
import { behind, checkStart } from "./checkStart.ts"
import { isUnused } from "./newDatabase.ts"
import { forgetReport, readReports, writerRefusals } from "./reportFiles.ts"

const repeatsMax = 2
const ownerMsMax = 1_000
/** How long an unused database waits for its first log object. The test of a new S3 server comes before that upload. */
export const firstObjectMsMax = 30_000
const ordinary = { isInHandovers: false, isUnused: false }

export const firstObjectIsLate = ({ name }: Archive): BackupError =>
  new BackupError({
    reason: "unavailable",
    message: `a new database opens only when its archive is known to be its own, but its first upload to ${name} has not finished within ${firstObjectMsMax / 1_000} s. Check the connection to the archive, and try again`
  })

/** Returns the writer's report if another `open` of the directory serves with this archive, and so has passed the check. */
const askServingOwner = (embedded: EmbeddedStore, archive: Archive): Effect.Effect<BackupReport | undefined> =>
  Effect.flatMap(
    answerDeadline,
    (deadlineMs) =>
      embedded.parts.at(-1)?.pd.askBackupWriter?.("status", deadlineMs) ?? Effect.succeed("no-writer" as const)
  ).pipe(
    Effect.map((answer) => (typeof answer === "string" ? undefined : answer.report)),
    Effect.map((report) => (report?.to === archive.name && report.is_withheld !== true ? report : undefined)),
    Effect.timeout(ownerMsMax),
    Effect.orElseSucceed(() => undefined)
  )

/**
 * Returns the reports that can show that the database has served. Reports that cannot be read show nothing. The backup
 * reports that failure once it runs.
 */
const savedReports = (directory: string | undefined) =>
  Effect.orElseSucceed(
    Effect.try(() => (directory === undefined ? [] : readReports(directory).filter((one) => one.is_withheld !== true))),
    () => []
  )

/** The start is refused even if the record cannot be written, and the refusal is the error to report. */
const recordRefusal = ({ records }: BackupEndpoint, archive: Archive) =>
  Effect.ignore(records.set(refusedName, idOf(archive)))

/**
 * Fails if the database must not serve. A damaged database opens, and its writer reports the damage. An unused database
 * must then wait for its first log object, because another one may have found the same archive empty.
 */
export const checkPlainOpen = Effect.fnUntraced(
  function* (endpoint: BackupEndpoint, archive: Archive, embedded: EmbeddedStore, directory: string | undefined) {
    const { isInHandovers } = yield* readMarks(endpoint)
    // The owner of a directory of handovers may be a standby, which has passed no such check.
    const ofOwner = isInHandovers ? undefined : yield* askServingOwner(embedded, archive)
    if (ofOwner !== undefined) {
      // An owner of release 0.14 has written no record, and may close before this start ends.
      if (writerRefusals.test(ofOwner.problem ?? "")) yield* recordServing(endpoint, archive)
      return ordinary
    }
    const wasRefused = (yield* endpoint.records.get(refusedName)) === idOf(archive)
    const hasNothing = yield* isUnused(endpoint)
    const needsAnswer = wasRefused || hasNothing
    const start = yield* checkStart(endpoint, archive, yield* savedReports(directory), { needsAnswer }).pipe(
      Effect.catchTag("BackupError", (error) => {
        if (error.code === "behind-archive") return Effect.andThen(recordRefusal(endpoint, archive), Effect.fail(error))
        const cause = `its last start was refused, and the archive cannot be checked again: ${error.message}`
        return Effect.fail(wasRefused ? behind({ archive, endpoint }, cause) : error)
      })
    )
    if (wasRefused) yield* endpoint.records.set(refusedName, undefined)
    if (start === "unconfirmed") yield* recordServing(endpoint, archive)
    return { isInHandovers, isUnused: hasNothing }
  },
  // Retry, because the owner of a shared directory may be exiting, and another process then answers.
  Effect.retry({ while: (error) => error._tag === "KvError" && error.code !== "damaged", times: repeatsMax }),
  Effect.catchIf(
    (error) => error._tag === "KvError" && error.code === "damaged",
    () => Effect.succeed(ordinary)
  )
)

/**
 * Repeats the check after the writer has failed to create its first log object. Of two databases that have passed the
 * check at the same time, only one can create that object. The reports are ignored, because they are this start's.
 * Without `msMax`, the check needs the archive's answer.
 */
export const recheckPlainOpen = Effect.fnUntraced(function* (
  endpoint: BackupEndpoint,
  archive: Archive,
  embedded: EmbeddedStore,
  msMax: number | undefined
) {
  const needsAnswer = msMax === undefined
  const ownCheck = Effect.flatMap(askServingOwner(embedded, archive), (ofOwner) =>
    ofOwner === undefined ? checkStart(endpoint, archive, [], { needsAnswer }) : Effect.succeed("current" as const)
  )
  const check = needsAnswer ? Effect.asSome(ownCheck) : Effect.timeoutOption(ownCheck, msMax)
  // Any other failure is the writer's to report.
  const start = yield* Effect.catchIf(
    check,
    ({ _tag, code }) => code !== "behind-archive" && !(needsAnswer && _tag === "BackupError"),
    () => Effect.succeedNone
  )
  if (Option.contains(start, "unconfirmed")) yield* recordServing(endpoint, archive)
})

/**
 * Removes what the writer of a refused start has left, after that writer has stopped. Its report would show that the
 * database has served, and its claim in a log that was never created would keep an empty database from counting as new.
 */
export const forgetRefusedStart = Effect.fnUntraced(function* (
  endpoint: BackupEndpoint,
  archive: Archive,
  directory: string | undefined
) {
  const { records } = endpoint
  yield* recordRefusal(endpoint, archive)
  const all = yield* records.list("log/")
  if (all.every(({ name, text }) => name.includes("/run/") && text === "1"))
    yield* records.update({ remove: all.map(({ name }) => name) })
  // Without its report, a directory of handovers would accept the writes of scripts.
  if (directory === undefined || all.some(({ name }) => name === handoverRecordName)) return
  yield* Effect.try({
    try: () => forgetReport(directory, archive.name),
    catch: (cause) => new BackupError({ message: `${directory}: ${messageOf(cause)}` })
  })
})
