/**
 * Removes old bases and their log in two steps, so that a kill never leaves a time that is promised and cannot be restored:
 *
 * 1. An object of the log gets a catalog without the old bases.
 * 2. `sweep` deletes what the catalog does not need. That includes the files of bases that were never completed.
 */
import type { Archive } from "@reefkv/archive/internal"
import { physicalMsOf } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import type { BaseEntry } from "../log/LogObject.ts"
import { listNumbers, logName, readLogObject } from "../log/readLog.ts"
import { basesPrefix } from "../log/Timeline.ts"
import type { LogAppender } from "./LogAppender.ts"

const deletesAtOnce = 8
/** No upload of one object takes this long. */
const unfinishedMs = 86_400_000

/** The newest base that is older than `keepMs` stays, because the times after it need it. */
export const keptBases = (bases: ReadonlyArray<BaseEntry>, nowMs: number, keepMs: number): ReadonlyArray<BaseEntry> => {
  const first = bases.findLastIndex(({ timestamp }) => physicalMsOf(timestamp) <= nowMs - keepMs)
  return first <= 0 ? bases : bases.slice(first)
}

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
  yield* Stream.runDrain(
    Stream.mapEffect(Stream.concat(files, objects), (name) => archive.delete(name), { concurrency: deletesAtOnce })
  )
  yield* Effect.catch(archive.removeUnfinished("", unfinishedMs), ({ message }) =>
    Effect.logWarning(`the backup could not remove unfinished uploads: ${message}`)
  )
})
