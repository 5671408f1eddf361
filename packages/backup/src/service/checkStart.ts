/**
 * Decides whether a database with a plain backup, or a cluster, may begin to serve. Such a database writes without
 * asking its archive, so one that starts behind the archive would begin a second history (decision 42, rule B).
 *
 * A start is refused only if the writer would refuse the archive too (writer/findPlace.ts). The converse does not hold:
 * a database that a stranger has displaced, or that has already served while its backup failed, keeps serving.
 */

import type { KvError } from "@reefkv/client"
import { type BackupReport, physicalMsOf } from "@reefkv/wire"
import { Effect, Fiber, Option, Schedule } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { BackupError, codeOf, isDamage } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { readRestoreMark } from "../endpoint/restoreMark.ts"
import { readHandoverRecord } from "../handover/HandoverRecord.ts"
import type { LogHead } from "../log/LogObject.ts"
import { readLogObject } from "../log/readLog.ts"
import { findAbandonedAtMs } from "../ownership/firstBase.ts"
import { shellWord } from "../ownership/states.ts"
import { findPlace, type InLog, type Refused } from "../writer/findPlace.ts"
import type { WriterParts } from "../writer/LogAppender.ts"
import { checkTimeline } from "../writer/losses.ts"
import { findLostCommit } from "../writer/lostCommits.ts"
import { hasMarks, type Marks } from "../writer/marks.ts"
import { hasServed } from "../writer/servedMark.ts"
import { contentOf, decodeRestored } from "../writer/takeover.ts"
import type { WriterError } from "../writer/WriterError.ts"
import { besideFirstBase, besideOtherBackup, checkNewDatabase, refusalText } from "./newDatabase.ts"
import { writerRefusals } from "./reportFiles.ts"

/** How long a database with data waits for its archive at its start. */
export const startWaitMsMax = 3_000
const retryEveryMs = 250
/** A timestamp can be this much older than the clock's reading at the same moment. */
const timestampLagMsMax = 1_000

/**
 * - `current`: the writer will continue the archive, or waits for a restore.
 * - `unconfirmed`: the database serves although its archive is silent or will refuse it. Await `recordServing` before
 *   the first call is served, so that a restart serves too.
 */
export type Start = "current" | "unconfirmed"

type Parts = Pick<WriterParts, "archive" | "endpoint">
type Finding = Start | BackupError

export const behind = ({ archive, endpoint: { noun } }: Parts, cause: string): BackupError => {
  const target =
    noun === "cluster"
      ? "a new cluster on empty directories"
      : `a new directory with \`reefkv ctl --data NEW_DIRECTORY restore ${shellWord(archive.name)}\``
  return new BackupError({
    code: "behind-archive",
    message: `this ${noun} ${refusalText} ${cause}. Its data is unchanged. Restore the archive into ${target}, or keep this data and name a new archive`
  })
}

const neverUsed = (parts: Parts): BackupError =>
  behind(parts, `it has never used the archive ${parts.archive.name}, which has the data of another database`)

const leavingHandovers = (archive: Archive, cause: string): BackupError =>
  new BackupError({
    code: "behind-archive",
    message: `${cause}. Stop the other databases of ${archive.name}, open this one as an embedded database with restoreIfEmpty, write to it, and close it. Then try again`
  })

/**
 * True if the report shows that an older copy has served while it was already behind `last`. A failure alone does not
 * show that, because the copy may have been made during an outage, after which the original continued the log.
 */
const showsServiceBehind = (
  { is_complete, lag_ms, problem = "", reported_ms, state }: BackupReport,
  last: LogHead
): boolean => {
  if (writerRefusals.test(problem)) return true
  const hasFailed = is_complete !== true && state !== "following" && state !== "base"
  // A script or a tool renews the time of a complete backup's report, but leaves its lag at 0 (unattended.ts).
  return hasFailed && lag_ms > 0 && reported_ms > physicalMsOf(last.to) + timestampLagMsMax
}

/**
 * True if this database itself has continued the log beyond its claims. If a stranger has written the last object, the
 * objects at the highest claim tell who came first. If they have expired, the first object of the oldest base decides.
 */
const isOlderCopy = Effect.fnUntraced(function* (
  { archive, endpoint }: Parts,
  marks: Marks,
  last: LogHead,
  firstKept = 0
) {
  const isOwn = ({ cluster, keyspace }: LogHead): boolean =>
    cluster === String(endpoint.clusterId) && keyspace === endpoint.data.form.keyspace?.name
  if (isOwn(last)) return true
  const claimed = marks.highestClaim(last.log)
  if (claimed === 0 || claimed > last.number) return false
  const read = (number: number) => Effect.catchIf(readLogObject(archive, number), isDamage, () => Effect.undefined)
  // A run claims a number before it creates the object, so another run can have created the claimed number.
  const atClaim = yield* read(claimed)
  if (atClaim !== undefined && !marks.hasClaimed(atClaim)) return isOwn(atClaim)
  const next = (yield* read(claimed + 1)) ?? (firstKept > claimed + 1 ? yield* read(firstKept) : undefined)
  return next !== undefined && isOwn(next)
})

/** Judges a database whose writer will refuse the archive. `report` is that of its last run with this archive. */
const judgeRefused = Effect.fnUntraced(function* (
  parts: Parts,
  marks: Marks,
  { end, last, message }: Refused,
  report: BackupReport | undefined
): Effect.fn.Return<Finding, WriterError> {
  const { archive, endpoint } = parts
  const hasUsed = report !== undefined || marks.positionsNamed(archive).length > 0
  if (end === undefined || last === undefined)
    return hasUsed ? "unconfirmed" : besideOtherBackup(endpoint.noun, message)
  const { damage, timeline } = end
  // The archive has lost its end. A position would have let the writer prove that.
  const hasPosition = marks.positionsNamed(archive).some(({ log }) => log === last.log)
  if (marks.highestClaim(last.log) > last.number && !hasPosition) return "unconfirmed"
  if (marks.isInHandovers && (yield* readHandoverRecord(endpoint))?.log === last.log)
    return leavingHandovers(archive, "another database has held the archive after this one")
  const isOlder = yield* isOlderCopy(parts, marks, last, timeline?.bases[0]?.firstLog)
  const restored = decodeRestored(marks.restoredText(last.log))
  // The first log object of a restored database removes its mark. A claim beside that mark has lost to another writer.
  const hasWritten = marks.knows(last.log) && restored === undefined
  const mayServe = isOlder ? report !== undefined && showsServiceBehind(report, last) : hasUsed || hasWritten
  if (mayServe) return "unconfirmed"
  if (damage === undefined && timeline?.bases.length === 0)
    return besideFirstBase(archive, endpoint.noun, last, yield* findAbandonedAtMs(archive, timeline))
  if (isOlder) return behind(parts, `it is an older copy: its archive ${archive.name} has later changes`)
  if (restored === undefined) return neverUsed(parts)
  // The copy lacks nothing. Its writer refuses the archive only because a container holds it.
  if (timeline !== undefined && restored.content === contentOf(timeline)) return "unconfirmed"
  return behind(parts, `${archive.name} has received changes since this ${endpoint.noun} was restored from it`)
})

/**
 * Judges a database whose marks are up to date. The store of an embedded database can still be older than its marks,
 * if its files were copied one after the other while it ran. A cluster's scheduler detects an older store itself, and
 * a cluster must serve after a recovery without a quorum, which can lose commits.
 */
const judgeStore = Effect.fnUntraced(function* (
  parts: Parts,
  marks: Marks,
  { hasClaim, intact, last }: InLog
): Effect.fn.Return<Finding, WriterError> {
  const { archive, endpoint } = parts
  const isRestored = marks.restoredText(last.log) !== undefined
  if (endpoint.noun === "cluster" || intact === undefined || !hasClaim || isRestored) return "current"
  // Only a writer records a loss, so this database has served since.
  if (marks.lostCommits(last.log) !== undefined) return "unconfirmed"
  const lost = yield* findLostCommit(parts, marks, intact, marks.untilTsAfter(last))
  if (lost === undefined || (yield* checkTimeline(archive, intact)) === "damaged") return "current"
  return behind(parts, `its store is an older copy, or has lost writes: it lacks ${lost}, which ${archive.name} has`)
})

const isPassing = (error: WriterError): boolean =>
  error._tag === "Fenced" || (error._tag === "ArchiveError" && error.reason === "unreachable")

const askArchive = Effect.fnUntraced(
  function* (parts: Parts, report: BackupReport | undefined): Effect.fn.Return<Finding, WriterError> {
    const { marks, place } = yield* findPlace(parts)
    if (place.type === "refuse") return yield* judgeRefused(parts, marks, place, report)
    if (place.type !== "continue") return "current"
    // A store that cannot be read proves no loss. The writer repeats this check, and reports the failure.
    return yield* Effect.catchTag(judgeStore(parts, marks, place), "KvError", () =>
      Effect.succeed("unconfirmed" as const)
    )
  },
  Effect.retry({ while: isPassing, schedule: Schedule.spaced(retryEveryMs) })
)

/** Does not wait for the interruption, because a call on a network volume whose server is away may never return. */
const inTime = <A, E>(work: Effect.Effect<A, E>): Effect.Effect<Option.Option<A>, E> =>
  Effect.acquireUseRelease(
    Effect.forkDetach(work),
    (fiber) => Effect.timeoutOption(Fiber.join(fiber), startWaitMsMax),
    (fiber) => Effect.sync(() => fiber.interruptUnsafe())
  )

/**
 * Fails with the code `behind-archive` if the database must not serve. It changes neither the database nor the
 * archive, and its requests grow only with the logarithm of the log's length. A new database also fails if its archive
 * cannot be read (newDatabase.ts). A `KvError` means that the database has not answered.
 *
 * `reports` are the status reports that the database has kept from before this start. Release 0.14 does not write the
 * record `served`, so only they show that it has served while its backup failed.
 *
 * With `needsAnswer`, the check fails as `unavailable` if the archive cannot be read in time.
 */
export const checkStart = Effect.fnUntraced(function* (
  endpoint: BackupEndpoint,
  archive: Archive,
  reports: ReadonlyArray<BackupReport> = [],
  { needsAnswer = false } = {}
): Effect.fn.Return<Start, BackupError | KvError> {
  const parts = { archive, endpoint }
  // A half-restored database serves nothing, and must open so that its restore can continue.
  if ((yield* readRestoreMark(endpoint)) !== undefined) return "current"
  if ((yield* readHandoverRecord(endpoint))?.position?.isMixed === true)
    return yield* leavingHandovers(archive, "this standby has not finished replacing its rows")
  if (yield* checkNewDatabase(endpoint, archive)) return "current"
  if (yield* hasServed(endpoint, archive)) return "unconfirmed"
  const report = reports.find(
    ({ problem, source, to }) => source === "option" && to === archive.name && !problem?.includes(refusalText)
  )
  const unanswered = (message: string): Finding =>
    needsAnswer ? new BackupError({ message, reason: "unavailable" }) : "unconfirmed"
  const onFailure = Effect.fnUntraced(function* (error: WriterError): Effect.fn.Return<Finding, KvError> {
    if (error._tag === "KvError") return yield* error
    // An archive with another key has data, which a database without any marks cannot have written.
    const isForeign = error._tag !== "Fenced" && codeOf(error) === "wrong-key" && report === undefined
    return isForeign && !(yield* hasMarks(endpoint)) ? neverUsed(parts) : unanswered(error.message)
  })
  const found = yield* inTime(Effect.catch(askArchive(parts, report), onFailure))
  const finding = Option.getOrElse(found, () => unanswered(`${archive.name} does not answer`))
  return typeof finding === "string" ? finding : yield* finding
})
