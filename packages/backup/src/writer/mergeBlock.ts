/**
 * Merges the small log objects in one block of consecutive numbers. Each step can be repeated, even by two writers at
 * once:
 *
 *   read the single objects ─▶ create a merged object ─▶ read it back ─▶ delete the single objects
 *
 * Writers fence each other through object names that are already taken (LogAppender.ts). Deleting a single object frees
 * its name, but the fencing still works:
 *
 * 1. Writer A has created object 7, and freezes. Writer B creates 8 and many more. The first object of a run is never
 *    deleted, so A finds 8 taken whenever it wakes.
 * 2. Writer C has read the log up to 20, and freezes before its first object. It wakes and creates 21, which a merge
 *    has freed. A run lists the log after its first object, so C finds the later objects and ends. Its object is a
 *    *stray*. A stray can only appear after the merged object with its number, so readers and mergers recognize it by
 *    listing the merged objects after their read.
 */

import { Effect, Stream } from "effect"
import type { Archive, ArchiveError } from "../archive/Archive.ts"
import { createOrRecognize } from "../archive/createOrRecognize.ts"
import { withArchiveRetries } from "../base/BaseError.ts"
import { type BackupError, isDamage } from "../common/BackupError.ts"
import { encodedBytesOf, type LogHead, type LogObject, rawBytesOf } from "../log/LogObject.ts"
import { encodeMerged, findMerged, mergedName, type NumberRange, readMerged } from "../log/mergedObjects.ts"
import { listSingles, logName, readSingleObject } from "../log/readLog.ts"
import type { Timeline } from "../log/Timeline.ts"
import { objectBytesMax } from "./LogAppender.ts"

/**
 * Larger objects are not merged. They are worth a request of their own, and merging them would double the work of a
 * busy writer.
 */
const storedBytesMax = 64 * 1024
const requestsAtOnce = 8

export interface MergeMemory {
  /**
   * The last log object that was merged. If it is not known, the next object is not deleted, because it may be the
   * first of its run.
   */
  before?: Pick<LogHead, "sha256" | "run">
  isDeleteDenied?: boolean
}

/**
 * Returns undefined, with a warning, if an object is damaged or has another key. Such an object stays in place, for
 * `ctl backup verify` and for a repair.
 */
const unlessUnreadable = <A>(read: Effect.Effect<A, ArchiveError | BackupError>) =>
  Effect.catchIf(
    withArchiveRetries(read),
    (error) => isDamage(error) || error.reason === "wrong-key",
    ({ message }) => Effect.as(Effect.logWarning(`the backup cannot merge a part of its log: ${message}`), undefined)
  )

/**
 * Distinguishes bad credentials from a missing permission after a denied request. It tries a read, which fails if the
 * credentials are expired or wrong.
 */
export const checkCredentials = (archive: Archive) => Effect.scoped(archive.read(logName(0)))

/** Merges the block, and returns the number of merged objects that it has created. */
export const mergeBlock = Effect.fnUntraced(function* (
  archive: Archive,
  { bases, last: { log } }: Timeline,
  block: NumberRange,
  memory: MergeMemory
) {
  const inBlock = Stream.takeWhile(listSingles(archive, block.first - 1), ({ number }) => number <= block.last)
  const singles = yield* withArchiveRetries(Stream.runCollect(inBlock))
  const small = new Set(singles.filter(({ bytes }) => bytes <= storedBytesMax).map(({ number }) => number))
  if (small.size === 0) return 0

  const remove = (number: number) =>
    Effect.catchIf(
      Effect.suspend(() => (memory.isDeleteDenied ? Effect.void : withArchiveRetries(archive.delete(logName(number))))),
      ({ reason }) => reason === "denied",
      Effect.fnUntraced(function* ({ message }) {
        yield* checkCredentials(archive)
        if (memory.isDeleteDenied) return
        memory.isDeleteDenied = true
        yield* Effect.logWarning(`the backup cannot delete the objects that it has merged: ${message}`)
      })
    )
  const deleteSingles = Effect.fnUntraced(function* (range: NumberRange) {
    const numbers: Array<number> = []
    for (const object of (yield* unlessUnreadable(readMerged(archive, range))) ?? []) {
      const { catalog, number, previous, run, sha256 } = object
      const continuesRun = memory.before?.sha256 === previous && memory.before.run === run
      // Keep an object with a catalog. It is read directly by its number, so no stray may take its name.
      if (continuesRun && catalog === undefined && object.log === log && small.has(number)) numbers.push(number)
      memory.before = { sha256, run }
    }
    yield* Effect.forEach(numbers, remove, { concurrency: requestsAtOnce, discard: true })
  })
  for (const range of yield* withArchiveRetries(findMerged(archive, block))) {
    yield* deleteSingles(range)
    for (const number of small) if (number >= range.first && number <= range.last) small.delete(number)
  }

  const group: Array<LogObject> = []
  let [groupBytes, created] = [0, 0]
  const endGroup = Effect.gen(function* () {
    const objects = group.splice(0)
    groupBytes = 0
    if (objects.length < 2) return
    const range = { first: objects[0]!.number, last: objects.at(-1)!.number }
    if ((yield* withArchiveRetries(findMerged(archive, range))).length > 0) return
    yield* withArchiveRetries(createOrRecognize(archive, mergedName(range), yield* encodeMerged(objects)))
    created++
    yield* deleteSingles(range)
  })
  const add = Effect.fnUntraced(function* (object: LogObject | undefined) {
    if (object?.log !== log) return
    const bytes = object.changes.reduce((sum, change) => sum + encodedBytesOf(change), rawBytesOf(object.rawChanges))
    // Begin a new merged object at each base's first log object, so that retention can delete the log before that base.
    const beginsBase = bases.some(({ firstLog }) => firstLog === object.number)
    if (beginsBase || object.previous !== group.at(-1)?.sha256 || groupBytes + bytes > objectBytesMax) yield* endGroup
    group.push(object)
    groupBytes += bytes
  })
  yield* Stream.fromIterable([...small].filter((number) => small.has(number - 1) || small.has(number + 1))).pipe(
    Stream.mapEffect((number) => unlessUnreadable(readSingleObject(archive, number)), { concurrency: requestsAtOnce }),
    Stream.runForEach(add)
  )
  yield* endGroup
  return created
})
