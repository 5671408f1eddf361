/**
 * Removes old bases and their log. It takes two steps, so that a crash never leaves a time that the catalog lists but
 * that cannot be restored:
 *
 * 1. A new log object gets a catalog without the old bases.
 * 2. `sweep` deletes what the catalog does not need. That includes the files of bases that were never completed.
 */

import { physicalMsOf } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import type { Archive, ArchiveError } from "../archive/Archive.ts"
import type { BaseEntry } from "../log/LogObject.ts"
import { listMerged, mergedName } from "../log/mergedObjects.ts"
import { fenceName, logName, logPrefix, readLogObject } from "../log/readLog.ts"
import { basesPrefix } from "../log/Timeline.ts"
import { listVoidRecords } from "../ownership/closeRecord.ts"
import type { LogAppender } from "./LogAppender.ts"

const deletesAtOnce = 8
/** An unfinished upload of this age is removed, because no upload of one object takes so long. */
const unfinishedMs = 86_400_000

const dayMs = 86_400_000

interface Now {
  /** The database's time. */
  readonly nowMs: number
  /** See `LogHead.ranMs`. */
  readonly ranMs: number
}

/**
 * Counts the bases that follow `base` at distances of at least a day. This estimates the base's age in days, and a jump
 * of the clock adds only one, however large the jump is.
 */
const daysAfter = (base: BaseEntry, bases: ReadonlyArray<BaseEntry>): number => {
  let days = 0
  let lastMs = physicalMsOf(base.timestamp)
  for (const { timestamp } of bases) {
    if (physicalMsOf(timestamp) - lastMs < dayMs) continue
    days++
    lastMs = physicalMsOf(timestamp)
  }
  return days
}

/**
 * Returns the index of the newest base that is older than `keepMs`, or -1. The database's time can follow a wrong
 * clock, so a second measure must confirm the age. That is either the running time of the writers or, for a program
 * that seldom runs, the number of later daily bases.
 */
const lastOldIndex = (bases: ReadonlyArray<BaseEntry>, { nowMs, ranMs }: Now, keepMs: number): number =>
  bases.findLastIndex(
    (base) =>
      physicalMsOf(base.timestamp) <= nowMs - keepMs &&
      (ranMs - (base.ranMs ?? 0) >= keepMs || (daysAfter(base, bases) - 1) * dayMs >= keepMs)
  )

/**
 * Returns the bases that retention keeps. They include the newest base that is older than `keepMs`, because restoring
 * the times after it needs that base.
 */
export const keptBases = (bases: ReadonlyArray<BaseEntry>, now: Now, keepMs: number): ReadonlyArray<BaseEntry> => {
  const first = lastOldIndex(bases, now, keepMs)
  return first <= 0 ? bases : bases.slice(first)
}

const deleteAll = (archive: Archive, names: Stream.Stream<string, ArchiveError>) =>
  Stream.runDrain(Stream.mapEffect(names, (name) => archive.delete(name), { concurrency: deletesAtOnce }))

/**
 * Lists the single objects of the log, except those that are marked as fences against holders (LogAppender.ts).
 */
const listDeletable = (archive: Archive): Stream.Stream<number, ArchiveError> => {
  const fences = new Set<number>()
  return archive.list(logPrefix).pipe(
    Stream.map(({ name }) => ({ name, number: Number(/\d{12}$/.exec(name)?.[0] ?? -1) })),
    Stream.filter(({ name, number }) => {
      if (name === fenceName(number)) fences.add(number)
      return number > 0 && name === logName(number) && !fences.has(number)
    }),
    Stream.map(({ number }) => number)
  )
}

/** Deletes the files of a base or raw copy that was abandoned, and that no catalog lists. */
export const deleteBase = (archive: Archive, prefix: string) =>
  deleteAll(
    archive,
    Stream.map(archive.list(prefix), ({ name }) => name)
  )

/**
 * Deletes the bases and log objects that the catalog no longer needs, and void close records. This run must have written
 * the last log object. The sweep is safe even if another writer takes over meanwhile, because that writer begins with this catalog, and its
 * own bases are newer than `last.to`.
 */
export const sweep = Effect.fnUntraced(function* (
  archive: Archive,
  { bases, last, runningBaseTs }: LogAppender,
  keepMs: number
) {
  // Stop if the last object has changed. If the archive was emptied and begun again, the same names belong to another
  // log.
  if ((yield* readLogObject(archive, last.number)).sha256 !== last.sha256) return
  const needed = new Set([runningBaseTs, ...bases.flatMap(({ raw = [], timestamp }) => [timestamp, ...raw])])
  // Keep everything from before the last damage until the retention period has passed. The remains of a damaged archive
  // may be the only copy of their time.
  const { damagedAt = 0n } = last
  const old = bases[lastOldIndex(bases, { nowMs: physicalMsOf(last.to), ranMs: last.ranMs ?? 0 }, keepMs)]
  const sparedUntil = damagedAt > (old?.timestamp ?? 0n) ? damagedAt : 0n
  const isGarbage = (name: string): boolean => {
    const [, base, rawCopy] = /^(\d+)\/(?:raw\/(\d+)\/)?/.exec(name.slice(basesPrefix.length)) ?? []
    if (base === undefined) return false
    const timestamp = BigInt(rawCopy ?? base)
    return timestamp >= sparedUntil && timestamp <= last.to && !needed.has(timestamp)
  }
  const files = Stream.map(archive.list(basesPrefix), ({ name }) => name).pipe(Stream.filter(isGarbage))
  const firstLog = sparedUntil > 0n ? 0 : (bases[0]?.firstLog ?? 0)
  const objects = Stream.takeWhile(listDeletable(archive), (number) => number < firstLog).pipe(Stream.map(logName))
  const merged = Stream.takeWhile(listMerged(archive, 0), (range) => range.last < firstLog).pipe(Stream.map(mergedName))
  // Finish deleting the bases first. Readers conclude from a base that its log has no freed names (log/hasBase.ts).
  yield* deleteAll(archive, files)
  yield* deleteAll(archive, Stream.concat(objects, merged))
  yield* deleteAll(archive, listVoidRecords(archive, last))
  yield* Effect.catch(archive.removeUnfinished("", unfinishedMs), ({ message }) =>
    Effect.logWarning(`the backup could not remove unfinished uploads: ${message}`)
  )
  yield* Effect.catch(archive.overlapCheck?.removeLeftovers?.(unfinishedMs) ?? Effect.void, ({ message }) =>
    Effect.logWarning(
      `the backup could not remove the test objects left by an interrupted check of the storage server: ${message}`
    )
  )
})
