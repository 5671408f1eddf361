/**
 * Removes old bases and their log in two steps, so that a kill never leaves a time that is promised and cannot be restored:
 *
 * 1. An object of the log gets a catalog without the old bases.
 * 2. `sweep` deletes what the catalog does not need. That includes the files of bases that were never completed.
 */
import type { Archive, ArchiveError } from "@reefkv/archive/internal"
import { physicalMsOf } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { manifestName } from "../base/Manifest.ts"
import type { BaseEntry } from "../log/LogObject.ts"
import { listNumbers, logName, readLogObject } from "../log/readLog.ts"
import { basePrefix, basesPrefix } from "../log/Timeline.ts"
import type { LogAppender } from "./LogAppender.ts"

const deletesAtOnce = 8
/** No upload of one object takes this long. */
const unfinishedMs = 86_400_000

/** The newest base that is older than `keepMs` stays, because the times after it need it. */
export const keptBases = (bases: ReadonlyArray<BaseEntry>, nowMs: number, keepMs: number): ReadonlyArray<BaseEntry> => {
  const first = bases.findLastIndex(({ timestamp }) => physicalMsOf(timestamp) <= nowMs - keepMs)
  return first <= 0 ? bases : bases.slice(first)
}

export const hasPrefix = (archive: Archive, prefix: string) =>
  Effect.map(Stream.runCollect(archive.list(prefix, { limit: 1 })), (found) => found.length > 0)

/** Notices an archive that was emptied, and a bucket's rule that deletes old objects. Only `ctl backup verify` reads all objects. */
export const isPresent = Effect.fnUntraced(function* (archive: Archive, { firstLog, timestamp }: BaseEntry) {
  return (
    (yield* hasPrefix(archive, basePrefix(timestamp) + manifestName)) && (yield* hasPrefix(archive, logName(firstLog)))
  )
})

const deleteAll = (archive: Archive, names: Stream.Stream<string, ArchiveError>) =>
  Stream.runDrain(Stream.mapEffect(names, (name) => archive.delete(name), { concurrency: deletesAtOnce }))

/** For a base that was given up, and that no catalog has. */
export const deleteBase = (archive: Archive, timestamp: bigint) =>
  deleteAll(
    archive,
    Stream.map(archive.list(basePrefix(timestamp)), ({ name }) => name)
  )

/**
 * The run must have written the last object. It is safe also if another writer takes over meanwhile: that one begins with this
 * catalog, and its own bases are newer than `last.to`.
 */
export const sweep = Effect.fnUntraced(function* (archive: Archive, { bases, last, runningBaseTs }: LogAppender) {
  // If the archive was emptied and begun again, the same names belong to another log.
  if ((yield* readLogObject(archive, last.number)).sha256 !== last.sha256) return
  const needed = new Set([runningBaseTs, ...bases.map(({ timestamp }) => timestamp)])
  const isGarbage = (name: string): boolean => {
    const digits = /^(\d+)\//.exec(name.slice(basesPrefix.length))?.[1]
    return digits !== undefined && BigInt(digits) <= last.to && !needed.has(BigInt(digits))
  }
  const files = Stream.map(archive.list(basesPrefix), ({ name }) => name).pipe(Stream.filter(isGarbage))
  const firstLog = bases[0]?.firstLog ?? 0
  const objects = Stream.takeWhile(listNumbers(archive, 0), (number) => number < firstLog).pipe(Stream.map(logName))
  yield* deleteAll(archive, Stream.concat(files, objects))
  yield* Effect.catch(archive.removeUnfinished("", unfinishedMs), ({ message }) =>
    Effect.logWarning(`the backup could not remove unfinished uploads: ${message}`)
  )
})
