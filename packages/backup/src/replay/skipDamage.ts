/**
 * Lets a restore skip damaged log objects, if the intact objects around them prove that they contained no change after
 * the restore's base.
 */

import { Effect } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { withArchiveRetries } from "../base/BaseError.ts"
import { isDamage } from "../common/BackupError.ts"
import { type BaseEntry, encodedBytesOf, type LogHead, type LogObject, rawBytesOf } from "../log/LogObject.ts"
import type { NextObject, ReadError } from "../log/LogReader.ts"
import { readLogObject } from "../log/readLog.ts"
import type { Timeline } from "../log/Timeline.ts"

export const skippedMax = 100

interface Reading {
  readonly archive: Archive
  readonly base: BaseEntry
  readonly timeline: Timeline
  readonly onAvoided?: (problem: string) => void
}

interface Failure {
  readonly number: number
  /** The preceding log object, if the reader has returned it. */
  readonly before: LogHead | undefined
  readonly error: ReadError
}

const ifIntact = (read: NextObject) => Effect.catchIf(read, isDamage, () => Effect.undefined)
export const readIfIntact = (archive: Archive, number: number) =>
  ifIntact(withArchiveRetries(readLogObject(archive, number)))

/**
 * True if the log objects between `before` and `after` contained no changes, judged by the running totals.
 */
export const isEmptyBetween = (before: Pick<LogHead, "log" | "logBytes" | "rawBytes">, after: LogObject): boolean =>
  before.log === after.log &&
  (before.rawBytes ?? 0) === (after.rawBytes ?? 0) - rawBytesOf(after.rawChanges) &&
  before.logBytes === after.changes.reduce((bytes, change) => bytes - encodedBytesOf(change), after.logBytes)

/**
 * Returns a substitute for the object before the damage, when that object is gone, as it is before the first base after
 * retention. The substitute has the total of an empty log. `baseLogBytes` cannot be used instead, because a killed
 * writer can leave it at the value for a base that was never added to the catalog.
 */
export const startOfLog = ({ log }: LogHead): Pick<LogHead, "log" | "logBytes"> => ({ log, logBytes: 0 })

/**
 * True if the object can be read and belongs to this log. If the reader still rejected it, it does not continue its
 * predecessor. The predecessor is then in doubt too, so the damage must not be skipped.
 */
export const isIntactByItself = (archive: Archive, last: LogHead, number: number) =>
  Effect.map(readIfIntact(archive, number), (object) => object?.log === last.log)

/**
 * Skips damaged log objects and returns the next intact object. Fails with the original error if a change may have been
 * lost.
 */
export const skipDamage = Effect.fnUntraced(function* (
  { archive, base, onAvoided, timeline: { last } }: Reading,
  next: NextObject,
  { before, error, number }: Failure
): Effect.fn.Return<LogObject, ReadError> {
  if (yield* isIntactByItself(archive, last, number)) return yield* error
  let after: LogObject | undefined
  for (let at = number; after === undefined && at < Math.min(last.number, number + skippedMax); at++) {
    after = yield* ifIntact(next)
  }
  if (after === undefined) return yield* error
  const previous = before ?? (number > 1 ? yield* readIfIntact(archive, number - 1) : undefined) ?? startOfLog(last)
  const wereEmpty = isEmptyBetween(previous, after)
  // The skipped objects are also harmless if they end strictly before the base. Ending at the base's timestamp is not
  // enough, because an object can contain changes after its `to`.
  if (!wereEmpty && after.from >= base.timestamp) return yield* error
  onAvoided?.(error.message)
  return after
})
