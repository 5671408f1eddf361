/** Notices that objects were deleted from an archive, and finds what it can still restore. Only `ctl backup verify` reads all objects. */
import type { Archive } from "@reefkv/archive/internal"
import { Effect, Stream } from "effect"
import { manifestName } from "../base/Manifest.ts"
import { rawCopyPrefix } from "../base/rawCopies.ts"
import { isDamage } from "../log/findTimeline.ts"
import type { BaseEntry } from "../log/LogObject.ts"
import { findMissing, listNumbers, logName, readLogObject } from "../log/readLog.ts"
import { basePrefix, currentBaseOf, endOf, type Timeline } from "../log/Timeline.ts"

/** A check lists at most so many of the newest objects. */
const checkedObjectsMax = 250

export const lossReason = "objects of the archive were deleted or damaged"

export const hasPrefix = (archive: Archive, prefix: string) =>
  Effect.map(Stream.runCollect(archive.list(prefix, { limit: 1 })), (found) => found.length > 0)

/** Notices an archive that was emptied, and a bucket's rule that deletes old objects. */
export const isPresent = Effect.fnUntraced(function* (archive: Archive, { firstLog, timestamp }: BaseEntry) {
  return (
    (yield* hasPrefix(archive, basePrefix(timestamp) + manifestName)) &&
    (yield* findMissing(archive, firstLog, firstLog)) > firstLog
  )
})

const hasObject = (archive: Archive, name: string) =>
  Effect.scoped(archive.read(name)).pipe(
    Effect.map((content) => content !== undefined),
    // The object exists then, although this writer cannot read it.
    Effect.catchIf(
      ({ reason }) => reason === "damaged" || reason === "wrong-key",
      () => Effect.succeed(true)
    )
  )

/** Looks for the newest base and for one single object. It only reads, because S3 bills a list like twelve reads. */
export const looksIntact = Effect.fnUntraced(function* (archive: Archive, timeline: Timeline, number: number) {
  const base = currentBaseOf(timeline)
  const hasBase = base === undefined || (yield* hasObject(archive, basePrefix(base.timestamp) + manifestName))
  return hasBase && (yield* hasObject(archive, logName(number)))
})

const hasNewestRawCopy = (archive: Archive, { raw, timestamp }: BaseEntry) => {
  const copy = raw?.at(-1)
  if (copy === undefined) return Effect.succeed(true)
  return hasObject(archive, basePrefix(timestamp) + rawCopyPrefix(copy) + manifestName)
}

/**
 * Looks for the newest base, and for the objects from `sinceNumber` on. It takes a few lists. `continued` means that another writer
 * has added objects, and its retention may have deleted others.
 */
export const checkTimeline = Effect.fnUntraced(function* (archive: Archive, timeline: Timeline, sinceNumber = 0) {
  const { catalogAt, number } = timeline.last
  const base = currentBaseOf(timeline)
  const hasBase = base === undefined || ((yield* isPresent(archive, base)) && (yield* hasNewestRawCopy(archive, base)))
  const first = Math.max(base?.firstLog ?? catalogAt, sinceNumber, number - checkedObjectsMax + 1)
  const count = number - first + 1
  const found = yield* Stream.runCollect(Stream.take(listNumbers(archive, first - 1), count + 1))
  if (found.some((other) => other > number)) return "continued"
  return hasBase && (found.length === count || (yield* findMissing(archive, first, number)) > number)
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
 * The bases that the archive still has, each with the end of its log. A month can have millions of objects, so the search for
 * missing ones stops at the newest base whose log is whole.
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
