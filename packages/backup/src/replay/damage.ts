/** Computes which times an archive with missing or damaged objects can still restore. */

import { physicalMsOf } from "@reefkv/wire"
import { datesOf } from "../log/calendar.ts"
import { endOf, type Interval, type Timeline } from "../log/Timeline.ts"

export interface Damage {
  /** The timestamps of the bases that cannot be read. */
  readonly bases: ReadonlyArray<bigint>
  /**
   * The log objects that cannot be read, in ascending order. For each, `after` is the timestamp up to which the objects
   * before it reach.
   */
  readonly objects: ReadonlyArray<{ readonly number: number; readonly after: bigint }>
}

/** Returns the times that can be restored from an intact base and the intact log objects after it. */
export const restorableDespite = (timeline: Timeline, { bases, objects }: Damage): ReadonlyArray<Interval> => {
  const intervals: Array<Interval> = []
  for (const base of timeline.bases) {
    if (bases.includes(base.timestamp)) continue
    const damaged = objects.find(({ number }) => number >= base.firstLog)
    const end = endOf(timeline, base)
    const from = physicalMsOf(base.timestamp)
    const until = Math.min(
      physicalMsOf(end),
      // End one millisecond before the first lost timestamp, because restoring a time needs all commits of its
      // millisecond.
      damaged === undefined || damaged.after >= end ? Number.POSITIVE_INFINITY : physicalMsOf(damaged.after + 1n) - 1
    )
    if (until < from) continue
    const before = intervals.at(-1)
    if (before !== undefined && before.until >= from - 1)
      intervals[intervals.length - 1] = { from: before.from, until: Math.max(until, before.until) }
    else intervals.push({ from, until })
  }
  return intervals.flatMap((interval) => datesOf(timeline.last, interval))
}
