/** Starts a run of a writer at the place in the archive that findPlace.ts has found, or refuses the archive. */

import { Effect, Random } from "effect"
import { checkConditions } from "../archive/checkConditions.ts"
import { BackupError } from "../common/BackupError.ts"
import { readRestoreMark } from "../endpoint/restoreMark.ts"
import type { Timeline } from "../log/Timeline.ts"
import { beforeFirst, failIfOvertaken, findPlace, type InLog, type Place } from "./findPlace.ts"
import { LogAppender, type WriterParts } from "./LogAppender.ts"
import { checkTimeline, lossReason, remainingBases } from "./losses.ts"
import { checkSentCommits } from "./lostCommits.ts"
import type { Marks } from "./marks.ts"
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

export const randomId = Effect.map(Effect.all([Random.next, Random.next]), (halves) =>
  halves.map((half) => `0000000${Math.floor(half * 2 ** 32).toString(16)}`.slice(-8)).join("")
)

/** Begins a new log in an archive that has no log. */
const beginLog = Effect.fnUntraced(function* (
  parts: WriterParts,
  { hasBases, hasLost }: Extract<Place, { type: "begin" }>
): Effect.fn.Return<Joined, WriterError> {
  const { archive, endpoint } = parts
  const last = beforeFirst(yield* randomId)
  const log = new LogAppender(parts, yield* randomId, { last, bases: [] }, 0n)
  if (hasBases) log.onDamage([])
  const causes = "It was emptied, it is not mounted, or it is not the same on all machines"
  const loss = `${archive.name} has lost the backup of this ${endpoint.noun}, so a new backup begins. ${causes}`
  return { log, gap: "the backup begins", isRestored: false, ...(hasLost && { loss }) }
})

/** Takes over another database's log that has no complete base. */
const replaceAbandoned = Effect.fnUntraced(function* (
  parts: WriterParts,
  timeline: Timeline
): Effect.fn.Return<Joined, WriterError> {
  const { archive } = parts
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
  { hasClaim, intact, last, takeover, timeline }: InLog
): Effect.fn.Return<Joined, WriterError> {
  const { archive } = parts
  const run = yield* randomId
  const isRestored = marks.restoredText(last.log) !== undefined
  if (intact === undefined || (yield* checkTimeline(archive, intact)) === "damaged") {
    yield* failIfOvertaken(parts, last)
    const bases = timeline === undefined ? [] : yield* remainingBases(archive, timeline)
    const log = new LogAppender(parts, run, { last, bases }, last.to)
    log.onDamage(marks.claimNames(last.log))
    const loss = `${archive.name} has lost objects, so the backup begins again with a new base. \`ctl backup verify\` shows which earlier times can be restored`
    return { log, gap: lossReason, loss, isRestored }
  }
  // Let the handover decide too. A database that has released the archive no longer holds old versions, but knows that
  // it has not written since.
  const start = takeover ?? parts.state.options.tenure?.takeover?.(intact)
  const untilTs = start?.type === "continue" ? start.untilTs : hasClaim ? marks.untilTsAfter(last) : last.to
  if (hasClaim && start === undefined && !isRestored) yield* checkSentCommits(parts, marks, intact, untilTs)
  const log = new LogAppender(parts, run, intact, untilTs)
  const interrupted = log.currentBase === undefined ? "a base was interrupted" : undefined
  return { log, gap: takeover?.type === "gap" ? takeover.reason : interrupted, isRestored }
})

export const joinArchive = Effect.fnUntraced(function* (parts: WriterParts): Effect.fn.Return<Joined, WriterError> {
  const { archive, endpoint } = parts
  if ((yield* readRestoreMark(endpoint)) !== undefined) {
    const message = `the backup waits, because a restore into this ${endpoint.noun} is not complete`
    return yield* new BackupError({ message })
  }
  const { marks, place } = yield* findPlace(parts, parts.state.options.tenure)
  if (place.type === "refuse") return yield* new Fenced({ reason: "refused", message: place.message })
  const joined = yield* place.type === "begin"
    ? beginLog(parts, place)
    : place.type === "replace"
      ? replaceAbandoned(parts, place.timeline)
      : continueLog(parts, marks, place)
  // Report this before the next request, which may fail until the database closes.
  if (joined.loss !== undefined || joined.log.currentBase === undefined) parts.state.options.onDoubt?.()
  yield* checkConditions(archive)
  const isNew = place.type === "begin" && joined.loss === undefined
  if (isNew && archive.overlapCheck !== undefined) yield* archive.overlapCheck.checkNew(overlapCheckMsMax)
  return joined
})
