/**
 * Names, finds and reads the objects of a log. The code avoids listing all objects, because a month can have millions.
 * A *single* object is a log object that is stored under its own name, rather than in a merged object
 * (mergedObjects.ts).
 */

import { Effect, Option, Result, Stream } from "effect"
import type { Archive, ArchiveError } from "../archive/Archive.ts"
import { BackupError, isDamage } from "../common/BackupError.ts"
import { objectError, readSealedIfPresent } from "./envelope.ts"
import { decodeContent, type LogHead, type LogObject } from "./LogObject.ts"
import { findMerged, listMerged, mergedObjectsMax, readMerged } from "./mergedObjects.ts"

export const logPrefix = "log/"
/**
 * The log is split into folders of this many objects, because a folder with millions of files would be slow to list.
 */
const objectsPerFolder = 10_000
/** The number of names that one probe lists. It is one page of an S3 listing. */
const namesPerLook = 1_000

const padded = (number: number, digits: number): string => String(number).padStart(digits, "0")

export const logName = (number: number): string =>
  `${logPrefix}${padded(Math.floor(number / objectsPerFolder), 8)}/${padded(number, 12)}`

/**
 * Returns the name of an empty marker object, which says that the log object `number` must never be deleted. These
 * names sort before the names of log objects.
 */
export const fenceName = (number: number): string => `${logPrefix}-fence-${padded(number, 12)}`

/** The single objects after `after`, ascending, with their stored sizes. Other files are ignored. */
export const listSingles = (archive: Archive, after: number) =>
  archive.list(logPrefix, { after: logName(after) }).pipe(
    Stream.filter(({ name }) => name === logName(Number(name.slice(-12))) && /\d{12}$/.test(name)),
    Stream.map(({ bytes, name }) => ({ number: Number(name.slice(-12)), bytes }))
  )

export const listNumbers = (archive: Archive, after: number): Stream.Stream<number, ArchiveError> =>
  Stream.map(listSingles(archive, after), ({ number }) => number)

/**
 * Finds the number of the last single object, starting from the number `known`. The search gallops and then bisects, so
 * its requests grow with the logarithm of the number of objects.
 */
const findLastSingle = Effect.fnUntraced(function* (archive: Archive, known: number) {
  let found = known
  /** An upper bound for the search: the archive had no object after this number. */
  let bound: number | undefined
  for (let after = known, step = namesPerLook; ; step *= 2) {
    const numbers = yield* Stream.runCollect(Stream.take(listNumbers(archive, after), namesPerLook))
    found = numbers.at(-1) ?? found
    if (numbers.length === 0 && after > found) bound = after
    else if (numbers.length < namesPerLook) return found
    // Drop the bound if a writer has appended objects beyond it meanwhile.
    if (bound !== undefined && bound <= found) bound = undefined
    if (bound === undefined) after = found + step
    else after = bound - found < namesPerLook ? found : Math.floor((found + bound) / 2)
  }
})

/**
 * Returns the number of the last log object, single or merged. Returns undefined if the log has no object after
 * `after`.
 */
export const findLastNumber = Effect.fnUntraced(function* (archive: Archive, after: number = 0) {
  let found = after
  // Also look for merged objects beyond the last single object. The newest objects are never merged, but they can have
  // been lost, or a writer can have advanced far during the search.
  for (let single = -1; single < found;) {
    single = yield* findLastSingle(archive, found)
    found = (yield* Stream.runCollect(listMerged(archive, single + 1))).at(-1)?.last ?? single
  }
  return found === after ? undefined : found
})

/**
 * True if the log has an object after `number`. `singles` is from a listing that has ended. It can lack all later
 * objects if they were merged while it ran, but a merge creates its result before it deletes its sources.
 */
export const hasObjectAfter = (archive: Archive, number: number, singles: ReadonlyArray<number>) =>
  singles.some((other) => other > number)
    ? Effect.succeed(true)
    : Effect.map(Stream.runHead(listMerged(archive, number + 1)), Option.isSome)

/**
 * Returns the first number from `first` to `last` that is neither a single object nor part of a merged object, or `last
 * + 1` if no number is missing. It only lists objects, and does not read them.
 */
export const findMissing = Effect.fnUntraced(function* (archive: Archive, first: number, last: number) {
  let next = first
  // List the single objects before the merged objects. A merge creates its result before it deletes its sources, so in
  // this order an object cannot be missed by both lists.
  for (let before = -1; before < next && next <= last;) {
    yield* Stream.runForEachWhile(listNumbers(archive, next - 1), (number) =>
      Effect.sync(() => number === next && ++next <= last)
    )
    before = next
    if (next > last) break
    yield* Stream.runForEachWhile(listMerged(archive, next), (range) =>
      Effect.sync(() => {
        if (range.first <= next) next = range.last + 1
        return next <= last && range.last < next + mergedObjectsMax
      })
    )
  }
  return Math.min(next, last + 1)
})

/**
 * Reads a single object, or returns undefined if it is absent. Fails if it is truncated or modified, or if it is a copy
 * of an object with another number.
 */
export const readSingleIfPresent = Effect.fnUntraced(function* (
  archive: Archive,
  number: number
): Effect.fn.Return<LogObject | undefined, BackupError | ArchiveError> {
  const name = logName(number)
  const sealed = yield* readSealedIfPresent(archive, name)
  if (sealed === undefined) return undefined
  const object = decodeContent(sealed.content, sealed.sha256)
  if (Result.isFailure(object)) return yield* objectError(archive, name, object.failure)
  if (object.success.number === number) return object.success
  return yield* objectError(archive, name, `was replaced by a copy of object ${object.success.number}`)
})

export const readSingleObject = Effect.fnUntraced(function* (archive: Archive, number: number) {
  return (yield* readSingleIfPresent(archive, number)) ?? (yield* objectError(archive, logName(number), "is missing"))
})

/**
 * Reads a log object from its own file, or else from the merged object that contains it. To read many objects in order,
 * use log/LogReader.ts.
 */
export const readLogObject = (archive: Archive, number: number): Effect.Effect<LogObject, BackupError | ArchiveError> =>
  Effect.catchIf(
    readSingleObject(archive, number),
    isDamage,
    Effect.fnUntraced(function* (error) {
      const [range] = yield* findMerged(archive, { first: number, last: number })
      return range === undefined ? yield* error : (yield* readMerged(archive, range))[number - range.first]!
    })
  )

/**
 * Like `readLogObject`, but does not mistake a stray for an object that was merged (writer/mergeBlock.ts). That costs a
 * listing after the read. If the merged object is damaged, the single object is the only copy, and is returned.
 */
export const readChainObject = Effect.fnUntraced(function* (archive: Archive, number: number) {
  const single = yield* Effect.result(readSingleObject(archive, number))
  if (Result.isFailure(single) && !isDamage(single.failure)) return yield* single.failure
  const [range] = yield* findMerged(archive, { first: number, last: number })
  if (range === undefined) return yield* Effect.fromResult(single)
  const merged = Effect.map(readMerged(archive, range), (objects) => objects[number - range.first]!)
  return yield* Effect.catchIf(merged, isDamage, (error) => Effect.mapError(Effect.fromResult(single), () => error))
})

/** Fails unless `object` was written as the successor of exactly `previous`. */
export const checkSuccessor = (previous: LogHead, object: LogHead): Effect.Effect<void, BackupError> => {
  if (object.previous === previous.sha256) return Effect.void
  const why = object.log === previous.log ? "was replaced" : "belongs to the archive of another database"
  const message = `${logName(object.number)} does not continue ${logName(previous.number)}: one of the two ${why}`
  return Effect.fail(new BackupError({ code: "damaged", message }))
}
