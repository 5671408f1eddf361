/** A restore can do without damaged objects of the log if their neighbours prove that they had no change after its base. */
import type { Archive } from "@reefkv/archive/internal"
import { Effect } from "effect"
import { withArchiveRetries } from "../base/BaseError.ts"
import { isDamage } from "../common/BackupError.ts"
import { type BaseEntry, encodedBytesOf, type LogHead, type LogObject } from "../log/LogObject.ts"
import { readLogObject } from "../log/readLog.ts"
import { currentBaseOf, type Timeline } from "../log/Timeline.ts"
import type { NextObject, ReadError } from "./LogReader.ts"

export const skippedMax = 100

interface Reading {
  readonly archive: Archive
  readonly base: BaseEntry
  readonly timeline: Timeline
  readonly onAvoided?: (problem: string) => void
}

interface Failure {
  readonly number: number
  /** The object before, if the reader has returned it. */
  readonly before: LogHead | undefined
  readonly error: ReadError
}

const ifIntact = (read: NextObject) => Effect.catchIf(read, isDamage, () => Effect.undefined)
export const readIfIntact = (archive: Archive, number: number) =>
  ifIntact(withArchiveRetries(readLogObject(archive, number)))

/** True if the objects between these two had no changes. */
export const isEmptyBetween = (before: Pick<LogHead, "log" | "logBytes">, after: LogObject): boolean =>
  before.log === after.log &&
  before.logBytes === after.changes.reduce((bytes, change) => bytes - encodedBytesOf(change), after.logBytes)

/** Retention deletes the object before the oldest base's log. If that base is the current one, each head has its `logBytes`. */
export const headBefore = (timeline: Timeline, number: number): Pick<LogHead, "log" | "logBytes"> | undefined => {
  const { baseLogBytes, log } = timeline.last
  return currentBaseOf(timeline)?.firstLog === number ? { log, logBytes: baseLogBytes } : undefined
}

/** An intact object that does not continue the one before puts that one in doubt too. */
export const isIntactByItself = (archive: Archive, last: LogHead, number: number) =>
  Effect.map(readIfIntact(archive, number), (object) => object?.log === last.log)

/** Returns the next intact object, or fails with the error if a change may be lost. */
export const skipDamage = Effect.fnUntraced(function* (
  { archive, base, onAvoided, timeline }: Reading,
  next: NextObject,
  { before, error, number }: Failure
): Effect.fn.Return<LogObject, ReadError> {
  const { last } = timeline
  if (yield* isIntactByItself(archive, last, number)) return yield* error
  let after: LogObject | undefined
  for (let at = number; after === undefined && at < Math.min(last.number, number + skippedMax); at++) {
    after = yield* ifIntact(next)
  }
  if (after === undefined) return yield* error
  const previous =
    before ?? (number > 1 ? yield* readIfIntact(archive, number - 1) : undefined) ?? headBefore(timeline, number)
  const wereEmpty = previous !== undefined && isEmptyBetween(previous, after)
  // An object can end with changes of the timestamp after its `to`, so an equal one proves nothing.
  if (!wereEmpty && after.from >= base.timestamp) return yield* error
  onAvoided?.(error.message)
  return after
})
