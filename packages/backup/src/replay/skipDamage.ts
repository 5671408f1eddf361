/** A restore can do without damaged objects of the log if their neighbours prove that they had no change after its base. */
import type { Archive } from "@reefkv/archive/internal"
import { Effect } from "effect"
import { withArchiveRetries } from "../base/BaseError.ts"
import { isDamage } from "../common/BackupError.ts"
import { type BaseEntry, encodedBytesOf, type LogHead, type LogObject } from "../log/LogObject.ts"
import { readLogObject } from "../log/readLog.ts"
import type { Timeline } from "../log/Timeline.ts"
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

/**
 * Stands in for an earlier object that is gone, as the one before the first base is after retention. `baseLogBytes` would prove
 * nothing: a writer that is killed can leave that of a base which it has not announced.
 */
export const startOfLog = ({ log }: LogHead): Pick<LogHead, "log" | "logBytes"> => ({ log, logBytes: 0 })

/** An intact object that does not continue the one before puts that one in doubt too. */
export const isIntactByItself = (archive: Archive, last: LogHead, number: number) =>
  Effect.map(readIfIntact(archive, number), (object) => object?.log === last.log)

/** Returns the next intact object, or fails with the error if a change may be lost. */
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
  // An object can end with changes of the timestamp after its `to`, so an equal one proves nothing.
  if (!wereEmpty && after.from >= base.timestamp) return yield* error
  onAvoided?.(error.message)
  return after
})
