/**
 * Which times an archive can restore. The status of a writer and a restore both use this file, so they always agree.
 *
 *   base ──── log ──── base ──── log ────┤ gap ├ base ──── log ────▶ `to` of the last object
 */

import { composeTimestamp, physicalMsOf } from "@reefkv/wire"
import { Effect } from "effect"
import type { Archive, ArchiveError } from "../archive/Archive.ts"
import { BackupError, isDamage } from "../common/BackupError.ts"
import { dateOf, datesOf, type Interval, isForgotten, timesOf } from "./calendar.ts"
import type { BaseEntry, LogHead, LogObject } from "./LogObject.ts"
import { findLastNumber, logName, readChainObject, readLogObject } from "./readLog.ts"

export { basePrefix, basesPrefix, unsentPrefix } from "../common/folders.ts"

export interface Timeline {
  readonly last: LogHead
  /** The base backups, oldest first. The list is empty until the first base is complete. */
  readonly bases: ReadonlyArray<BaseEntry>
  /** The objects from which the timeline was read. A reader of the log need not download them again. */
  readonly known?: ReadonlyArray<LogObject>
  /** What is wrong with the object that has the newest catalog, if `bases` comes from the copy in the next object. */
  readonly catalogDamage?: string
}

export type { Interval }

/**
 * Reads the timeline from the last log object and the object with the newest catalog. Returns undefined if the archive
 * has no log.
 */
export const readTimeline = Effect.fnUntraced(function* (archive: Archive) {
  const number = yield* findLastNumber(archive)
  return number === undefined ? undefined : yield* readTimelineAt(archive, number)
})

const withCatalog = Effect.fnUntraced(function* (archive: Archive, object: LogObject) {
  const { changes: _, rawChanges: _raw, ...last } = object
  const named = last.catalogAt === last.number ? object : yield* readLogObject(archive, last.catalogAt)
  const { catalog, log } = named
  if (catalog === undefined || log !== last.log) {
    const message = `${logName(last.catalogAt)} and ${logName(last.number)} in ${archive.name} are not of the same backup: one of them was replaced`
    return yield* new BackupError({ code: "damaged", message })
  }
  const timeline: Timeline = { last, bases: catalog, known: [named, object] }
  return timeline
})

/**
 * Reads the timeline from the copy of the catalog in the next object, after the object with the catalog has failed with
 * `damage`. Fails with `damage` if there is no such copy.
 */
const withCatalogCopy = Effect.fnUntraced(function* (
  archive: Archive,
  object: LogObject,
  damage: ArchiveError | BackupError
) {
  const { changes: _, rawChanges: _raw, ...last } = object
  const number = last.catalogAt + 1
  if (number > last.number) return yield* damage
  const next =
    number === last.number
      ? object
      : yield* Effect.catchIf(readLogObject(archive, number), isDamage, () => Effect.fail(damage))
  if (next.catalogCopy === undefined || next.log !== last.log) return yield* damage
  const timeline: Timeline = { last, bases: next.catalogCopy, known: [next, object], catalogDamage: damage.message }
  return timeline
})

/** Reads the timeline as it was when the log ended with the object `number`. */
export const readTimelineAt = Effect.fnUntraced(function* (archive: Archive, number: number) {
  const object = yield* readChainObject(archive, number)
  return yield* Effect.catchIf(withCatalog(archive, object), isDamage, (damage) =>
    withCatalogCopy(archive, object, damage)
  )
})

export const endOf = ({ last }: Timeline, base: BaseEntry): bigint => base.end?.timestamp ?? last.to

/** The newest base, if the log continues it up to its last object. */
export const currentBaseOf = ({ bases }: Timeline): BaseEntry | undefined => {
  const newest = bases.at(-1)
  return newest?.end === undefined ? newest : undefined
}

export const restorableOf = (timeline: Timeline): ReadonlyArray<Interval> => {
  const intervals: Array<Interval> = []
  for (const base of timeline.bases) {
    const before = intervals.at(-1)
    const from = physicalMsOf(base.timestamp)
    const until = physicalMsOf(endOf(timeline, base))
    if (before !== undefined && from <= before.until) intervals[intervals.length - 1] = { from: before.from, until }
    else intervals.push({ from, until })
  }
  return intervals.flatMap((interval) => datesOf(timeline.last, interval))
}

/** Formats a time for messages. `ctl restore --at` accepts this format, so users can copy a time from a message. */
export const timeText = (ms: number): string => new Date(ms).toISOString()

export interface RestorePlan {
  readonly base: BaseEntry
  /** The restore applies the changes after the base up to this timestamp. */
  readonly target: bigint
}

/** Describes the restorable times in a sentence for messages. */
export const restorableText = (intervals: ReadonlyArray<Interval>): string => {
  const times = intervals.map(({ from, until }) => `from ${timeText(from)} until ${timeText(until)}`)
  return times.length === 0
    ? "The archive can restore no time"
    : `The archive can restore the times ${times.join(", and ")}`
}

const lastOf = (ms: number): bigint => composeTimestamp(ms + 1, 0) - 1n

/**
 * Returns the database times that a date can mean; there can be several if the clock was set back. A time before the
 * oldest base is returned only if there is no other candidate.
 */
export const meaningsOf = ({ bases, last }: Timeline, dateMs: number): ReadonlyArray<number> => {
  const times = timesOf(last, Math.floor(dateMs))
  const kept = times.filter((ms) => lastOf(ms) >= (bases[0]?.timestamp ?? 0n))
  return kept.length > 0 ? kept : times.slice(0, 1)
}

/**
 * Chooses the base and the target timestamp of a restore. `at` is either an exact timestamp, or a date in Unix
 * milliseconds, which includes all commits of that millisecond. Without `at`, the newest state is restored.
 */
export const planRestore = (
  timeline: Timeline,
  at: number | bigint | undefined
): Effect.Effect<RestorePlan, BackupError> => {
  const fail = (message: string) => Effect.fail(new BackupError({ message }))
  const newest = timeline.bases.at(-1)
  if (newest === undefined) return fail("the archive has nothing to restore, because its first base was not completed")
  if (at === undefined) return Effect.succeed({ base: newest, target: endOf(timeline, newest) })
  const [ms = 0, ...others] = typeof at === "bigint" ? [] : meaningsOf(timeline, at)
  const latestMs = others.at(-1) ?? ms
  if (typeof at === "number" && isForgotten(timeline.last, latestMs)) {
    return fail(
      `the database's clock was set too often since ${timeText(at)} to find that date. Give a timestamp instead. By the oldest known setting of the clock, it is ${lastOf(latestMs)}`
    )
  }
  if (others.length > 0) {
    const { to } = timeline.last
    const choices = [ms, ...others].map((one) => (one < physicalMsOf(to) ? lastOf(one) : to)).join(" or ")
    return fail(
      `${timeText(Number(at))} is ambiguous, because the database's clock was set back. Instead of the date, give one of its timestamps, of which the first is the earliest: ${choices}`
    )
  }
  const [first, last]: [bigint, bigint] = typeof at === "bigint" ? [at, at] : [composeTimestamp(ms, 0), lastOf(ms)]
  const base = timeline.bases.findLast(({ timestamp }) => timestamp <= last)
  if (base !== undefined && first <= endOf(timeline, base)) {
    const end = endOf(timeline, base)
    return Effect.succeed({ base, target: last < end ? last : end })
  }
  const where =
    base === undefined
      ? "before the archive's oldest base"
      : base.end === undefined
        ? "after the archive's last entry (without a time, a restore gives the newest state)"
        : `in a gap of the archive, because ${base.end.reason}`
  const asked = typeof at === "bigint" ? `the timestamp ${at} (${timeText(dateOf(timeline.last, at))})` : timeText(at)
  return fail(`${asked} is ${where}. ${restorableText(restorableOf(timeline))}`)
}
