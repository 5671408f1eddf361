/**
 * Starts a run of a writer: decides whether this database may continue the archive, and from where. marks.ts explains
 * the rule.
 */

import { Clock, Effect, Random, Result } from "effect"
import { checkConditions } from "../archive/checkConditions.ts"
import { manifestName } from "../base/Manifest.ts"
import { BackupError } from "../common/BackupError.ts"
import { readRestoreMark } from "../endpoint/restoreMark.ts"
import { findTimeline, isDamage } from "../log/findTimeline.ts"
import { findAbandonedAtMs } from "../log/firstBase.ts"
import type { LogHead } from "../log/LogObject.ts"
import { findLastNumber, readLogObject } from "../log/readLog.ts"
import { basesPrefix, readTimeline, type Timeline } from "../log/Timeline.ts"
import { LogAppender, type WriterParts } from "./LogAppender.ts"
import { checkTimeline, hasPrefix, lossReason, remainingBases } from "./losses.ts"
import { checkSentCommits } from "./lostCommits.ts"
import { type Marks, readMarks } from "./marks.ts"
import { planTakeover } from "./takeover.ts"
import { Fenced, type WriterError } from "./WriterError.ts"

/**
 * The time limit for testing the server of a new archive. On a slow link, the test must leave time for the first flush.
 */
const overlapCheckMsMax = 4_000

export interface Joined {
  readonly log: LogAppender
  /** Set if the log must continue after a gap. The text is the reason. */
  readonly gap: string | undefined
  /** Set if the archive has lost objects: the warning to show after the run's first log object. */
  readonly loss?: string
  /** True if the database was restored from the archive, and has not written to it yet. */
  readonly isRestored: boolean
}

const randomId = Effect.map(Effect.all([Random.next, Random.next]), (halves) =>
  halves.map((half) => `0000000${Math.floor(half * 2 ** 32).toString(16)}`.slice(-8)).join("")
)

const refuse = (message: string) => new Fenced({ reason: "refused", message })

/**
 * Fails with `overtaken` if the log has grown since it was read, so that the writer tries again. Another writer of this
 * database may have continued it, and then removed the claim of the previous last object, or written a first base.
 * Either would wrongly look like a reason to refuse the archive.
 */
const failIfOvertaken = Effect.fnUntraced(function* ({ archive }: WriterParts, last: LogHead) {
  if (((yield* findLastNumber(archive)) ?? 0) <= last.number) return
  return yield* new Fenced({
    reason: "overtaken",
    message: `another writer has continued the backup in ${archive.name}`
  })
})

const beforeFirst = (log: string): LogHead => ({
  ...{ number: 0, log, cluster: "", run: "", previous: "", sha256: "" },
  ...{ from: 0n, to: 0n, logBytes: 0, baseLogBytes: 0, catalogAt: 0 }
})

/** Begins a new log in an archive that has no log. */
const beginLog = Effect.fnUntraced(function* (parts: WriterParts, marks: Marks): Effect.fn.Return<Joined, WriterError> {
  const { archive, endpoint } = parts
  const last = beforeFirst(yield* randomId)
  const isManual = yield* hasPrefix(archive, manifestName)
  const hasBases = yield* hasPrefix(archive, basesPrefix)
  // The archive has lost this database's backup if the database has written a log there. An empty folder is not a loss
  // if that log was written on another machine, under the same path.
  const hasLost = (hasBases ? marks.positionsNamed(archive) : marks.positionsIn(archive)).some(({ log }) =>
    marks.knows(log)
  )
  yield* failIfOvertaken(parts, last)
  // Refuse an archive that holds other backups. A restore could not tell which backup is meant, and retention would
  // delete the bases of another database.
  if (isManual) return yield* refuse(`${archive.name} holds a manual backup: name another archive`)
  if (hasBases && !hasLost) {
    return yield* refuse(`${archive.name} has bases of a backup, but its log is missing: name another archive`)
  }
  const log = new LogAppender(parts, yield* randomId, { last, bases: [] }, 0n)
  if (hasBases) log.onDamage([])
  const causes = "It was emptied, it is not mounted, or it is not the same on all machines"
  const loss = `${archive.name} has lost the backup of this ${endpoint.noun}, so a new backup begins. ${causes}`
  return { log, gap: "the backup begins", isRestored: false, ...(hasLost && { loss }) }
})

interface LogEnd {
  readonly number: number
  /** The head of the last log object, or undefined if that object cannot be read. */
  readonly head: LogHead | undefined
  /** The newest timeline that can be read. */
  readonly timeline: Timeline | undefined
  /** Why the last object, or the object with its catalog, cannot be read. */
  readonly damage?: string | undefined
}

const endAt = (timeline: Timeline): LogEnd => {
  const { catalogDamage, last } = timeline
  return { number: last.number, head: last, timeline, damage: catalogDamage }
}

/** Reads the end of the log, even if it is damaged. Returns undefined if the archive has no log. */
const readEnd = Effect.fnUntraced(function* ({
  archive
}: WriterParts): Effect.fn.Return<LogEnd | undefined, WriterError> {
  const read = yield* Effect.result(readTimeline(archive))
  if (Result.isSuccess(read)) {
    const timeline = read.success
    return timeline && endAt(timeline)
  }
  if (!isDamage(read.failure)) return yield* read.failure
  const number = yield* findLastNumber(archive)
  if (number === undefined) return undefined
  const object = yield* Effect.catchIf(readLogObject(archive, number), isDamage, () => Effect.undefined)
  const found = yield* Effect.catchIf(findTimeline(archive), isDamage, () => Effect.undefined)
  // There is no damage after all: the first read has raced with the retention of another writer.
  if (found !== undefined && found.damage === undefined) return endAt(found.timeline)
  return { number, head: object, timeline: found?.timeline, damage: read.failure.message }
})

/**
 * Takes over another database's log that has no complete base. Returns undefined if that database may still complete
 * its base.
 */
const replaceAbandoned = Effect.fnUntraced(function* (
  parts: WriterParts,
  timeline: Timeline
): Effect.fn.Return<Joined | undefined, WriterError> {
  const { archive } = parts
  if ((yield* Clock.currentTimeMillis) < (yield* findAbandonedAtMs(archive, timeline))) return undefined
  const log = new LogAppender(parts, yield* randomId, timeline, timeline.last.to)
  // Mark the log as damaged, so that retention keeps its remains. They may be the only copy of the other database's
  // rows.
  log.onDamage([])
  const loss = `the database that wrote to ${archive.name} before has not completed its first base, so its data cannot be restored. A new backup begins`
  return { log, gap: "a base was interrupted", loss, isRestored: false }
})

const continueLog = Effect.fnUntraced(function* (
  parts: WriterParts,
  marks: Marks,
  { damage, head, number, timeline }: LogEnd
): Effect.fn.Return<Joined, WriterError> {
  const { archive, endpoint } = parts
  const { noun } = endpoint
  const positions = marks.positionsNamed(archive)
  const [own] = positions.length === 1 ? positions : marks.positionsIn(archive)
  const last = head ?? { ...(timeline?.last ?? beforeFirst(own?.log ?? "")), number, run: "", sha256: "" }
  const claimed = marks.highestClaim(last.log)
  const isSameKeyspace = head === undefined || head.keyspace === endpoint.data.form.keyspace?.name
  const hasClaim = isSameKeyspace && (head === undefined ? claimed >= number : marks.hasClaimed(head))
  const takeover = hasClaim ? undefined : timeline && (yield* planTakeover(parts, marks, timeline))
  // The end of the log was deleted if the database has claimed higher numbers than the log has. A claim can be ahead by
  // one, because a run claims a number before it creates the object.
  const isCut = hasClaim
    ? claimed > number + 1
    : takeover === undefined &&
      isSameKeyspace &&
      claimed > number &&
      positions.some(({ log, untilTs }) => log === last.log && untilTs >= last.to)
  if (takeover?.type === "refuse") return yield* refuse(takeover.message)
  const isForeignStart = timeline?.bases.length === 0 && damage === undefined && !hasClaim && !isCut
  if (isForeignStart && (takeover === undefined || last.holder?.isEmpty !== true)) {
    const replaced = yield* replaceAbandoned(parts, timeline)
    if (replaced !== undefined) return replaced
  }
  if (!hasClaim && !isCut && takeover === undefined) {
    if (claimed > number) yield* failIfOvertaken(parts, last)
    if (damage !== undefined) return yield* refuse(`${damage}. Put that object back, or name another archive`)
    const isRelated = isSameKeyspace && (last.cluster === String(endpoint.clusterId) || marks.knows(last.log))
    const what = isRelated
      ? `has changes that this ${noun} lacks: the ${noun} is an older copy, or a restored one has taken over the archive`
      : `is the archive of another database`
    return yield* refuse(`${archive.name} ${what}. Restore from it into an empty ${noun}, or name another archive`)
  }
  const run = yield* randomId
  const isRestored = marks.restoredText(last.log) !== undefined
  if (
    isCut ||
    damage !== undefined ||
    timeline === undefined ||
    (yield* checkTimeline(archive, timeline)) === "damaged"
  ) {
    yield* failIfOvertaken(parts, last)
    const bases = timeline === undefined ? [] : yield* remainingBases(archive, timeline)
    const log = new LogAppender(parts, run, { last, bases }, last.to)
    log.onDamage(marks.claimNames(last.log))
    const loss = `${archive.name} has lost objects, so the backup begins again with a new base. \`ctl backup verify\` shows which earlier times can be restored`
    return { log, gap: lossReason, loss, isRestored }
  }
  // Let the handover decide too. A database that has released the archive no longer holds old versions, but knows that
  // it has not written since.
  const start = takeover ?? parts.state.options.tenure?.takeover?.(timeline)
  const untilTs = start?.type === "continue" ? start.untilTs : hasClaim ? marks.untilTsAfter(last) : last.to
  if (hasClaim && start === undefined && !isRestored) yield* checkSentCommits(parts, marks, timeline, untilTs)
  const log = new LogAppender(parts, run, timeline, untilTs)
  const interrupted = log.currentBase === undefined ? "a base was interrupted" : undefined
  return { log, gap: takeover?.type === "gap" ? takeover.reason : interrupted, isRestored }
})

export const joinArchive = Effect.fnUntraced(function* (parts: WriterParts): Effect.fn.Return<Joined, WriterError> {
  const { archive, endpoint } = parts
  if ((yield* readRestoreMark(endpoint)) !== undefined) {
    const message = `the backup waits, because a restore into this ${endpoint.noun} is not complete`
    return yield* new BackupError({ message })
  }
  const end = yield* readEnd(parts)
  // Read the marks after the log, so that they include the claim of the log's last object.
  const marks = yield* readMarks(endpoint)
  const joined = yield* end === undefined ? beginLog(parts, marks) : continueLog(parts, marks, end)
  // Report this before the next request, which may fail until the database closes.
  if (joined.loss !== undefined || joined.log.currentBase === undefined) parts.state.options.onDoubt?.()
  yield* checkConditions(archive)
  const isNew = end === undefined && joined.loss === undefined
  if (isNew && archive.overlapCheck !== undefined) yield* archive.overlapCheck.checkNew(overlapCheckMsMax)
  return joined
})
