/** What is left of an archive that has missing or damaged objects. */
import type { Archive, ArchiveError } from "@reefkv/archive/internal"
import { physicalMsOf } from "@reefkv/wire"
import { Effect, Result } from "effect"
import { withArchiveRetries } from "../base/BaseError.ts"
import type { BackupError } from "../common/BackupError.ts"
import { findLastNumber, readLogObject } from "../log/readLog.ts"
import { endOf, type Interval, readTimelineAt, type Timeline } from "../log/Timeline.ts"

/** So many damaged objects at the end of a log are skipped in the search for a timeline. */
const skippedMax = 100

/** True if the error concerns one object, so that others may still be readable. */
export const isDamage = (error: ArchiveError | BackupError): boolean =>
  error._tag === "BackupError" ? error.reason === undefined : error.reason === "damaged"

export interface FoundTimeline {
  readonly timeline: Timeline
  /** If this is set, the timeline ends before the end of the log, for this reason. */
  readonly damage?: string | undefined
}

/** The newest timeline that can be read. It is undefined if the archive has no log. */
export const findTimeline = Effect.fnUntraced(function* (
  archive: Archive
): Effect.fn.Return<FoundTimeline | undefined, ArchiveError | BackupError> {
  let number = yield* withArchiveRetries(findLastNumber(archive))
  if (number === undefined) return undefined
  let first: ArchiveError | BackupError | undefined
  for (let skipped = 0; ; skipped++) {
    const found = yield* Effect.result(withArchiveRetries(readTimelineAt(archive, number)))
    if (Result.isSuccess(found)) return { timeline: found.success, damage: first?.message }
    if (!isDamage(found.failure)) return yield* found.failure
    first ??= found.failure
    // If this object is intact, the one with its catalog is damaged, and all objects in between refer to that one.
    const catalogAt: number = yield* withArchiveRetries(readLogObject(archive, number)).pipe(
      Effect.map((object) => object.catalogAt),
      Effect.catchIf(isDamage, () => Effect.succeed(Number.POSITIVE_INFINITY))
    )
    number = Math.min(number, catalogAt) - 1
    if (number < 1 || skipped === skippedMax) return yield* first
  }
})

export interface Damage {
  /** The timestamps of the bases that cannot be read. */
  readonly bases: ReadonlyArray<bigint>
  /** The objects of the log that cannot be read, in ascending order. The log is complete up to `after` before each. */
  readonly objects: ReadonlyArray<{ readonly number: number; readonly after: bigint }>
}

/** The times whose restore needs no damaged object. A restore takes the last base before its time, and no other. */
export const restorableDespite = (timeline: Timeline, { bases, objects }: Damage): ReadonlyArray<Interval> => {
  const intervals: Array<Interval> = []
  for (const [index, base] of timeline.bases.entries()) {
    if (bases.includes(base.timestamp)) continue
    const next = timeline.bases[index + 1]
    const damaged = objects.find(({ number }) => number >= base.firstLog)
    const end = endOf(timeline, base)
    const from = physicalMsOf(base.timestamp)
    const until = Math.min(
      physicalMsOf(end),
      next === undefined ? Number.POSITIVE_INFINITY : physicalMsOf(next.timestamp) - 1,
      // A time includes all commits of its millisecond.
      damaged === undefined || damaged.after >= end ? Number.POSITIVE_INFINITY : physicalMsOf(damaged.after + 1n) - 1
    )
    if (until < from) continue
    const before = intervals.at(-1)
    if (before?.until === from - 1) intervals[intervals.length - 1] = { from: before.from, until }
    else intervals.push({ from, until })
  }
  return intervals
}
