/**
 * Decides whether a database may continue an archive, and from where. marks.ts explains the rule. The decision changes
 * nothing, so the writer (joinArchive.ts) and the check of a start (service/checkStart.ts) both use it.
 */

import { Clock, Effect, Result } from "effect"
import { manifestName } from "../base/Manifest.ts"
import { findTimeline, isDamage } from "../log/findTimeline.ts"
import type { LogHead } from "../log/LogObject.ts"
import { findLastNumber, readLogObject } from "../log/readLog.ts"
import { basesPrefix, readTimeline, readTimelineAt, type Timeline } from "../log/Timeline.ts"
import { hasCloseRecord } from "../ownership/closeRecord.ts"
import { findAbandonedAtMs } from "../ownership/firstBase.ts"
import type { WriterParts } from "./LogAppender.ts"
import { hasPrefix } from "./losses.ts"
import { findLostCommit } from "./lostCommits.ts"
import { type Marks, readMarks } from "./marks.ts"
import type { Takeover, TenureHooks } from "./TenureHooks.ts"
import { contentOf, planTakeover } from "./takeover.ts"
import { Fenced, type WriterError } from "./WriterError.ts"

type Parts = Pick<WriterParts, "archive" | "endpoint">

/** The database may continue the log after `last`. */
export interface InLog {
  readonly type: "continue"
  readonly last: LogHead
  /** Undefined if the log has lost its end or its catalog, and needs a new base. */
  readonly intact: Timeline | undefined
  /** The newest timeline that can be read. */
  readonly timeline: Timeline | undefined
  /** True if the database has sent `last` itself. */
  readonly hasClaim: boolean
  readonly takeover: Takeover | undefined
}

/** The database must not write to the archive. `last` and `end` are absent if the archive has no log. */
export interface Refused {
  readonly type: "refuse"
  readonly message: string
  readonly last?: LogHead
  readonly end?: LogEnd
}

export type Place =
  /** The archive has no log. With `hasLost`, it has had one of this database. */
  | { readonly type: "begin"; readonly hasBases: boolean; readonly hasLost: boolean }
  /** Another database has abandoned the log before its first base. */
  | { readonly type: "replace"; readonly timeline: Timeline }
  | InLog
  | Refused

/**
 * Fails with `overtaken` if the log has grown since it was read, so that the writer tries again. Another writer of this
 * database may have continued it, and then removed the claim of the previous last object, or written a first base.
 * Either would wrongly look like a reason to refuse the archive.
 */
export const failIfOvertaken = Effect.fnUntraced(function* ({ archive }: Parts, last: LogHead) {
  if (((yield* findLastNumber(archive)) ?? 0) <= last.number) return
  return yield* new Fenced({
    reason: "overtaken",
    message: `another writer has continued the backup in ${archive.name}`
  })
})

export const beforeFirst = (log: string): LogHead => ({
  ...{ number: 0, log, cluster: "", run: "", previous: "", sha256: "" },
  ...{ from: 0n, to: 0n, logBytes: 0, baseLogBytes: 0, catalogAt: 0 }
})

export interface LogEnd {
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
const readEnd = Effect.fnUntraced(function* ({ archive }: Parts): Effect.fn.Return<LogEnd | undefined, WriterError> {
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

const withoutLog = Effect.fnUntraced(function* (parts: Parts, marks: Marks): Effect.fn.Return<Place, WriterError> {
  const { archive } = parts
  const isManual = yield* hasPrefix(archive, manifestName)
  const hasBases = yield* hasPrefix(archive, basesPrefix)
  // The archive has lost this database's backup if the database has written a log there. An empty folder is not a loss
  // if that log was written on another machine, under the same path.
  const hasLost = (hasBases ? marks.positionsNamed(archive) : marks.positionsIn(archive)).some(({ log }) =>
    marks.knows(log)
  )
  yield* failIfOvertaken(parts, beforeFirst(""))
  // Refuse an archive that holds other backups. A restore could not tell which backup is meant, and retention would
  // delete the bases of another database.
  if (isManual) return { type: "refuse", message: `${archive.name} holds a manual backup: name another archive` }
  if (hasBases && !hasLost) {
    const message = `${archive.name} has bases of a backup, but its log is missing: name another archive`
    return { type: "refuse", message }
  }
  return { type: "begin", hasBases, hasLost }
})

/**
 * True if the database is a copy after which its original has only started and closed. Each start adds a log object, so
 * the copy has no claim of the last one, although it lacks nothing. An original that has not closed may still serve.
 */
const lacksOnlyStarts = Effect.fnUntraced(function* (parts: Parts, marks: Marks, timeline: Timeline) {
  const { archive, endpoint } = parts
  const { last } = timeline
  const claimed = marks.highestClaim(last.log)
  if (last.cluster !== String(endpoint.clusterId) || marks.isInHandovers) return false
  if (claimed === 0 || claimed >= last.number || !(yield* hasCloseRecord(archive, last))) return false
  const own = yield* Effect.catchIf(readTimelineAt(archive, claimed), isDamage, () => Effect.undefined)
  if (own === undefined || !marks.hasClaimed(own.last) || contentOf(own) !== contentOf(timeline)) return false
  return (yield* findLostCommit(parts, marks, own, marks.untilTsAfter(own.last))) === undefined
})

const inLog = Effect.fnUntraced(function* (
  parts: Parts,
  marks: Marks,
  end: LogEnd,
  tenure: TenureHooks | undefined
): Effect.fn.Return<Place, WriterError> {
  const { damage, head, number, timeline } = end
  const { archive, endpoint } = parts
  const { noun } = endpoint
  const positions = marks.positionsNamed(archive)
  const [own] = positions.length === 1 ? positions : marks.positionsIn(archive)
  const last = head ?? { ...(timeline?.last ?? beforeFirst(own?.log ?? "")), number, run: "", sha256: "" }
  const refuse = (message: string): Refused => ({ type: "refuse", message, last, end })
  const claimed = marks.highestClaim(last.log)
  const isSameKeyspace = head === undefined || head.keyspace === endpoint.data.form.keyspace?.name
  const hasClaim = isSameKeyspace && (head === undefined ? claimed >= number : marks.hasClaimed(head))
  const takeover = hasClaim ? undefined : timeline && (yield* planTakeover(parts, marks, timeline, tenure))
  // The end of the log was deleted if the database has claimed higher numbers than the log has. A claim can be ahead by
  // one, because a run claims a number before it creates the object.
  const isCut = hasClaim
    ? claimed > number + 1
    : takeover === undefined &&
      isSameKeyspace &&
      claimed > number &&
      positions.some(({ log, untilTs }) => log === last.log && untilTs >= last.to)
  if (takeover?.type === "refuse") return refuse(takeover.message)
  const isForeignStart = timeline?.bases.length === 0 && damage === undefined && !hasClaim && !isCut
  if (isForeignStart && (takeover === undefined || last.holder?.isEmpty !== true)) {
    const abandonedAtMs = yield* findAbandonedAtMs(archive, timeline)
    if ((yield* Clock.currentTimeMillis) >= abandonedAtMs) return { type: "replace", timeline }
  }
  if (!hasClaim && !isCut && takeover === undefined) {
    if (claimed > number) yield* failIfOvertaken(parts, last)
    if (damage !== undefined) return refuse(`${damage}. Put that object back, or name another archive`)
    if (isSameKeyspace && tenure === undefined && timeline && (yield* lacksOnlyStarts(parts, marks, timeline))) {
      // The copy's unsent commits can be older than the end of the log, so it needs a new base.
      const gap: Takeover = { type: "gap", reason: `a copy of the ${noun} has taken over the archive` }
      return { type: "continue", last, intact: timeline, timeline, hasClaim, takeover: gap }
    }
    const isRelated = isSameKeyspace && (last.cluster === String(endpoint.clusterId) || marks.knows(last.log))
    const what = isRelated
      ? `has changes that this ${noun} lacks: the ${noun} is an older copy, or a restored one has taken over the archive`
      : `is the archive of another database`
    return refuse(`${archive.name} ${what}. Restore from it into an empty ${noun}, or name another archive`)
  }
  const intact = isCut || damage !== undefined ? undefined : timeline
  return { type: "continue", last, intact, timeline, hasClaim, takeover }
})

/** `tenure` is set for a writer that takes part in handovers. */
export const findPlace = Effect.fnUntraced(function* (parts: Parts, tenure?: TenureHooks) {
  const end = yield* readEnd(parts)
  // Read the marks after the log, so that they include the claim of the log's last object.
  const marks = yield* readMarks(parts.endpoint)
  const place = yield* end === undefined ? withoutLog(parts, marks) : inLog(parts, marks, end, tenure)
  return { marks, place }
})
