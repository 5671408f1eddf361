/**
 * Detects that objects were deleted from an archive, and finds what the archive can still restore. These are spot
 * checks: only `ctl backup verify` reads all objects.
 */

import { Effect, Stream } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { manifestName } from "../base/Manifest.ts"
import { rawCopyPrefix } from "../base/rawCopies.ts"
import { isDamage } from "../log/findTimeline.ts"
import { hasBase, hasObject } from "../log/hasBase.ts"
import type { BaseEntry } from "../log/LogObject.ts"
import { findMissing, hasObjectAfter, listNumbers, logName, readLogObject } from "../log/readLog.ts"
import { basePrefix, currentBaseOf, endOf, type Timeline } from "../log/Timeline.ts"

/** The maximum number of the newest log objects that a check lists. */
const checkedObjectsMax = 250

export const lossReason = "objects of the archive were deleted or damaged"

export const hasPrefix = (archive: Archive, prefix: string) =>
  Effect.map(Stream.runCollect(archive.list(prefix, { limit: 1 })), (found) => found.length > 0)

/**
 * True if the base's manifest and its first log object still exist. This detects an archive that was emptied, and a
 * bucket's lifecycle rule that deletes old objects.
 */
export const isPresent = Effect.fnUntraced(function* (archive: Archive, { firstLog, timestamp }: BaseEntry) {
  return (
    (yield* hasPrefix(archive, basePrefix(timestamp) + manifestName)) &&
    (yield* findMissing(archive, firstLog, firstLog)) > firstLog
  )
})

/**
 * A cheap check that the newest base and the log object `number` exist. It uses reads instead of listings, because S3
 * bills a listing like twelve reads.
 */
export const looksIntact = Effect.fnUntraced(function* (archive: Archive, timeline: Timeline, number: number) {
  const base = currentBaseOf(timeline)
  return (base === undefined || (yield* hasBase(archive, base))) && (yield* hasObject(archive, logName(number)))
})

const hasNewestRawCopy = (archive: Archive, { raw, timestamp }: BaseEntry) => {
  const copy = raw?.at(-1)
  if (copy === undefined) return Effect.succeed(true)
  return hasObject(archive, basePrefix(timestamp) + rawCopyPrefix(copy) + manifestName)
}

/**
 * Checks with a few listings that the newest base exists, and the log objects from `sinceNumber` on. The result
 * `continued` means that another writer has added objects, whose retention may also have deleted objects.
 */
export const checkTimeline = Effect.fnUntraced(function* (archive: Archive, timeline: Timeline, sinceNumber = 0) {
  const { catalogAt, number } = timeline.last
  const base = currentBaseOf(timeline)
  const hasFiles = base === undefined || ((yield* isPresent(archive, base)) && (yield* hasNewestRawCopy(archive, base)))
  const first = Math.max(base?.firstLog ?? catalogAt, sinceNumber, number - checkedObjectsMax + 1)
  const count = number - first + 1
  const found = yield* Stream.runCollect(Stream.take(listNumbers(archive, first - 1), count + 1))
  if (yield* hasObjectAfter(archive, number, found)) return "continued"
  return hasFiles && (found.length === count || (yield* findMissing(archive, first, number)) > number)
    ? "intact"
    : "damaged"
})

/** The timestamp up to which the log continues a base without a missing object. */
const reachOf = Effect.fnUntraced(function* (archive: Archive, { last }: Timeline, base: BaseEntry) {
  const number = (yield* findMissing(archive, base.firstLog, last.number)) - 1
  const object = yield* Effect.catchIf(readLogObject(archive, number), isDamage, () => Effect.undefined)
  return object !== undefined && object.to > base.timestamp ? object.to : base.timestamp
})

/**
 * Returns the bases that the archive still has, each with the timestamp at which its log ends. The search for missing
 * objects goes back only to the newest base whose log is complete, because a month can have millions of objects.
 */
export const remainingBases = Effect.fnUntraced(function* (archive: Archive, timeline: Timeline) {
  const remaining: Array<BaseEntry> = []
  let wholeUntil: bigint | undefined
  for (const base of timeline.bases.toReversed()) {
    if (!(yield* isPresent(archive, base))) continue
    const reach: bigint = wholeUntil ?? (yield* reachOf(archive, timeline, base))
    const end = endOf(timeline, base)
    if (reach >= end || reach >= (remaining[0]?.timestamp ?? end)) wholeUntil = reach
    const endingAt = (timestamp: bigint) => ({ ...base, end: { timestamp, reason: lossReason } })
    remaining.unshift(reach < end ? endingAt(reach) : { ...endingAt(end), ...base })
  }
  return remaining
})
