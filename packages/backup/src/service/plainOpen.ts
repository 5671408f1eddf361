/** Applies the check of a start (checkStart.ts) to `open` with the option `backup`, but without `restoreIfEmpty`. */

import { type EmbeddedStore, handoverRecordName } from "@reefkv/embedded"
import { messageOf } from "@reefkv/wire"
import { Effect, Option } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { answerDeadline } from "../endpoint/schedulerCalls.ts"
import { readMarks } from "../writer/marks.ts"
import { recordServing } from "../writer/servedMark.ts"
import { checkStart } from "./checkStart.ts"
import { forgetReport, readReports } from "./reportFiles.ts"

const repeatsMax = 2
const ownerMsMax = 1_000

/** True if another `open` of the directory runs the writer of this archive, and so has passed the check. */
const isServedAlready = (embedded: EmbeddedStore, archive: Archive): Effect.Effect<boolean> =>
  Effect.flatMap(
    answerDeadline,
    (deadlineMs) =>
      embedded.parts.at(-1)?.pd.askBackupWriter?.("status", deadlineMs) ?? Effect.succeed("no-writer" as const)
  ).pipe(
    Effect.map((answer) => typeof answer !== "string" && answer.report.to === archive.name),
    Effect.timeout(ownerMsMax),
    Effect.orElseSucceed(() => false)
  )

/** Reports that cannot be read show nothing. The backup reports that failure once it runs. */
const savedReports = (directory: string | undefined) =>
  Effect.orElseSucceed(
    Effect.try(() => (directory === undefined ? [] : readReports(directory))),
    () => []
  )

/**
 * Fails if the database must not serve, and returns true if it takes part in handovers. A damaged database opens, and
 * its writer reports the damage.
 */
export const checkPlainOpen = Effect.fnUntraced(
  function* (endpoint: BackupEndpoint, archive: Archive, embedded: EmbeddedStore, directory: string | undefined) {
    const { isInHandovers } = yield* readMarks(endpoint)
    // The owner of a directory of handovers may be a standby, which has passed no such check.
    if (!isInHandovers && (yield* isServedAlready(embedded, archive))) return false
    const start = yield* checkStart(endpoint, archive, yield* savedReports(directory))
    if (start === "unconfirmed") yield* recordServing(endpoint, archive)
    return isInHandovers
  },
  // Retry, because the owner of a shared directory may be exiting, and another process then answers.
  Effect.retry({ while: (error) => error._tag === "KvError" && error.code !== "damaged", times: repeatsMax }),
  Effect.catchIf(
    (error) => error._tag === "KvError" && error.code === "damaged",
    () => Effect.succeed(false)
  )
)

/**
 * Repeats the check after the writer has failed to create its first log object. Of two databases that have passed the
 * check at the same time, only one can create that object. The reports are ignored, because they are this start's.
 */
export const recheckPlainOpen = Effect.fnUntraced(function* (
  endpoint: BackupEndpoint,
  archive: Archive,
  msMax: number
) {
  const check = Effect.timeoutOption(checkStart(endpoint, archive), msMax)
  // Any other failure is the writer's to report.
  const start = yield* Effect.catchIf(
    check,
    ({ code }) => code !== "behind-archive",
    () => Effect.succeedNone
  )
  if (Option.contains(start, "unconfirmed")) yield* recordServing(endpoint, archive)
})

/**
 * Removes what the writer of a refused start has left, after that writer has stopped. Its report would show that the
 * database has served, and its claim in a log that was never created would keep an empty database from counting as new.
 */
export const forgetRefusedStart = Effect.fnUntraced(function* (
  { records }: BackupEndpoint,
  archive: Archive,
  directory: string | undefined
) {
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
