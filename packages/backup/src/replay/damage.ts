/** What is left of an archive that has missing or damaged objects. */
import { physicalMsOf } from "@reefkv/wire"
import { endOf, type Interval, type Timeline } from "../log/Timeline.ts"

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
