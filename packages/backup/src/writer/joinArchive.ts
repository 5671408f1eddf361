/** The start of a run: it decides whether this database may continue the archive, and from where. marks.ts explains the rule. */
import { checkConditions } from "@reefkv/archive/internal"
import { Clock, Effect, Random, Result } from "effect"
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

/** On a slow line, the check of a new archive must leave time for the first flush. */
const overlapCheckMsMax = 4_000

export interface Joined {
  readonly log: LogAppender
  /** Why the log cannot continue where it ends, if that is so. */
  readonly gap: string | undefined
  /** What to tell the user after the first object, if the archive has lost objects. */
  readonly loss?: string
  /** The database was restored from the archive, and has not written to it yet. */
  readonly isRestored: boolean
}

const randomId = Effect.map(Effect.all([Random.next, Random.next]), (halves) =>
  halves.map((half) => `0000000${Math.floor(half * 2 ** 32).toString(16)}`.slice(-8)).join("")
)

const refuse = (message: string) => new Fenced({ reason: "refused", message })

/**
 * Another writer of this database can add objects after this one has read the log. It then removes the claim of the object that was
 * the last one, or writes a first base. Both would look like a reason to refuse the archive.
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

/** The archive has no log. */
const beginLog = Effect.fnUntraced(function* (parts: WriterParts, marks: Marks): Effect.fn.Return<Joined, WriterError> {
  const { archive, endpoint } = parts
  const last = beforeFirst(yield* randomId)
  const isManual = yield* hasPrefix(archive, manifestName)
  const hasBases = yield* hasPrefix(archive, basesPrefix)
  // An empty folder is no loss if only other machines have written under its path.
  const hasLost = (hasBases ? marks.positionsNamed(archive) : marks.positionsIn(archive)).some(({ log }) =>
    marks.knows(log)
  )
  yield* failIfOvertaken(parts, last)
  // A restore could not tell which backup is meant, and retention would delete the bases of another database.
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
  /** Undefined if the last object cannot be read. */
  readonly head: LogHead | undefined
  /** The newest one that can be read. */
  readonly timeline: Timeline | undefined
  /** Why the last object, or the one with its catalog, cannot be read. */
  readonly damage?: string | undefined
}

const endAt = (timeline: Timeline): LogEnd => {
  const { catalogDamage, last } = timeline
  return { number: last.number, head: last, timeline, damage: catalogDamage }
}

/** Undefined if the archive has no log. */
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
  // The first read has raced with the retention of another writer.
  if (found !== undefined && found.damage === undefined) return endAt(found.timeline)
  return { number, head: object, timeline: found?.timeline, damage: read.failure.message }
})

/** The log has no complete base, and is another database's. The result is undefined if that database may still complete it. */
const replaceAbandoned = Effect.fnUntraced(function* (
  parts: WriterParts,
  timeline: Timeline
): Effect.fn.Return<Joined | undefined, WriterError> {
  const { archive } = parts
  if ((yield* Clock.currentTimeMillis) < (yield* findAbandonedAtMs(archive, timeline))) return undefined
  const log = new LogAppender(parts, yield* randomId, timeline, timeline.last.to)
  // The remains may be the only copy of the other database's rows, so retention spares them.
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
  // The newest objects were deleted if the database has sent later ones. A run claims one number more than it has created.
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
  // A database that has released the archive holds no old versions, but knows that it has not written since.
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
  // The marks are read after the log, so that they have the claim of its last object.
  const marks = yield* readMarks(endpoint)
  const joined = yield* end === undefined ? beginLog(parts, marks) : continueLog(parts, marks, end)
  yield* checkConditions(archive)
  const isNew = end === undefined && joined.loss === undefined
  if (isNew && archive.overlapCheck !== undefined) yield* archive.overlapCheck.checkNew(overlapCheckMsMax)
  return joined
})
