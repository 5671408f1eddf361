/**
 * Verifies a continuous archive: reads everything that a restore could need, and reports which times can be restored.
 * It changes nothing.
 */

import { Effect, Result, Stream } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { within } from "../archive/within.ts"
import { withArchiveRetries } from "../base/BaseError.ts"
import { manifestName } from "../base/Manifest.ts"
import { readRawCopy } from "../base/rawCopies.ts"
import { findDamagedFiles, neededFiles, readBase, withFiles } from "../base/readBase.ts"
import type { BackupError } from "../common/BackupError.ts"
import { plural } from "../common/units.ts"
import { dateOf } from "../log/calendar.ts"
import { isDamage } from "../log/findTimeline.ts"
import type { LogHead } from "../log/LogObject.ts"
import { openLogReader, type ReadError } from "../log/LogReader.ts"
import { readAnnouncedBase } from "../log/readAnnouncedBase.ts"
import { basePrefix, type Interval, restorableOf, type Timeline, unsentPrefix } from "../log/Timeline.ts"
import { readCloseRecord } from "../ownership/closeRecord.ts"
import { requireLog } from "./chooseSource.ts"
import { restorableDespite } from "./damage.ts"
import type { OnProgress } from "./RestoreProgress.ts"
import { toBackupError } from "./Source.ts"
import { isEmptyBetween, isIntactByItself, skippedMax, startOfLog } from "./skipDamage.ts"

/**
 * The maximum number of problems that are listed. A lost folder of the log would otherwise list thousands of objects.
 */
const problemsMax = 100

type OpenFolder = (folder: string) => Effect.Effect<Archive, ReadError>

export interface Verified {
  readonly bases: number
  readonly objects: number
  readonly changes: number
  /**
   * The times that can be restored. In a damaged archive, these are the times whose transactions need no damaged
   * object.
   */
  readonly restorable: ReadonlyArray<Interval>
  /** The timestamps at which the log was interrupted. A gap does not count as damage. */
  readonly gaps: ReadonlyArray<{ readonly timestamp: bigint; readonly dateMs: number; readonly reason: string }>
  /** Describes each missing or damaged object. The list is empty if the archive is intact. */
  readonly problems: ReadonlyArray<string>
}

/**
 * Turns damage, or a wrong encryption key for one object, into the text of a problem. Any other failure ends the
 * verification.
 */
const problemOf = (error: ReadError) =>
  isDamage(error) || error.reason === "wrong-key" ? Effect.succeed(error.message) : Effect.fail(error)

const problemsIn = (check: Effect.Effect<ReadonlyArray<string>, ReadError>) =>
  Effect.catch(check, (error) => Effect.map(problemOf(error), (problem) => [problem]))

const checkBases = Effect.fnUntraced(function* (archive: Archive, { bases }: Timeline, onProgress: OnProgress) {
  const damaged: Array<{ readonly timestamp: bigint; readonly problem: string; readonly isNeeded: boolean }> = []
  for (const [index, entry] of bases.entries()) {
    const note = `${index + 1} of ${plural(bases.length, "base")}`
    const show = (done: number, total: number) =>
      onProgress?.({ step: "check-base", done: index + done / total, total: bases.length, note })
    const add = (problems: ReadonlyArray<string>, isNeeded: boolean): void => {
      for (const problem of problems) damaged.push({ timestamp: entry.timestamp, problem, isNeeded })
    }
    yield* Effect.gen(function* () {
      const base = yield* readAnnouncedBase(archive, entry)
      add(yield* findDamagedFiles(neededFiles(base), { show, end: () => {} }), true)
      add(yield* findDamagedFiles(withFiles(base, ({ items }) => items === 0)), false)
    }).pipe(Effect.catch((error) => Effect.map(problemOf(error), (problem) => add([problem], true))))
  }
  return damaged
})

/**
 * Verifies the raw copies. A damaged copy does not reduce the restorable times, because a restore falls back to earlier
 * raw keys.
 */
const checkRawCopies = Effect.fnUntraced(function* (archive: Archive, { bases }: Timeline) {
  const damaged: Array<{ readonly timestamp: bigint; readonly problem: string }> = []
  for (const { raw = [], timestamp } of bases) {
    for (const copy of raw) {
      const check = Effect.flatMap(readRawCopy(within(archive, basePrefix(timestamp)), copy), findDamagedFiles)
      for (const problem of yield* problemsIn(check)) damaged.push({ timestamp, problem })
    }
  }
  return damaged
})

/** Verifies the complete copies of databases with unsent writes. Each is a manual backup, and an archive of its own. */
const checkUnsent = Effect.fnUntraced(function* (archive: Archive, openFolder: OpenFolder) {
  const problems: Array<string> = []
  for (const { name } of yield* withArchiveRetries(Stream.runCollect(archive.list(unsentPrefix)))) {
    if (!name.endsWith(`/${manifestName}`)) continue
    const copy = yield* openFolder(name.slice(0, name.lastIndexOf("/")))
    problems.push(...(yield* problemsIn(Effect.flatMap(readBase(copy), findDamagedFiles))))
  }
  return problems
})

const checkLog = Effect.fnUntraced(function* (archive: Archive, { bases, last }: Timeline, onProgress: OnProgress) {
  const first = bases[0]?.firstLog ?? last.number
  const total = Math.max(0, last.number - first + 1)
  /**
   * Damage that does not reduce the restorable times: objects without changes, and merged objects whose single objects
   * still exist.
   */
  const harmless: Array<{ readonly number: number; readonly problem: string }> = []
  const next = yield* openLogReader(archive, first, last, {
    onDamage: (problem, range) => harmless.push({ number: range.last, problem })
  })
  const damaged: Array<{ readonly number: number; readonly after: bigint; readonly problem: string }> = []
  let before: LogHead | undefined
  let changes = 0
  for (let done = 1; done <= total; done++) {
    const object = yield* Effect.result(next)
    if (Result.isFailure(object)) {
      damaged.push({ number: first + done - 1, after: before?.to ?? 0n, problem: yield* problemOf(object.failure) })
    } else {
      const firstLost = before === undefined ? first : before.number + 1
      const lost = object.success.number - firstLost
      const previous = before ?? startOfLog(last)
      if (lost > 0 && lost <= skippedMax && isEmptyBetween(previous, object.success)) {
        if (!(yield* isIntactByItself(archive, last, firstLost))) harmless.push(...damaged.splice(-lost))
      }
      before = object.success
      changes += object.success.changes.length
    }
    onProgress?.({ step: "check-log", done, total, note: `${done} of ${plural(total, "object")}` })
  }
  return { damaged, harmless, objects: total, changes }
}, Effect.scoped)

export const verifyArchive = Effect.fnUntraced(
  function* (
    archive: Archive,
    onProgress?: OnProgress,
    openFolder: OpenFolder = (name) => Effect.succeed(within(archive, name))
  ) {
    const { damage, timeline: atStart } = yield* requireLog(archive)
    const damagedBases = yield* checkBases(archive, atStart, onProgress)
    const damagedCopies = yield* checkRawCopies(archive, atStart)
    const log = yield* checkLog(archive, atStart, onProgress)
    // Ignore problems with objects that the writer's retention has deleted during the verification.
    const oldest = (yield* requireLog(archive)).timeline.bases[0]
    const timeline = { ...atStart, bases: atStart.bases.filter((base) => base.timestamp >= (oldest?.timestamp ?? 0n)) }
    const bases = damagedBases.filter(({ timestamp }) => timestamp >= (oldest?.timestamp ?? 0n))
    const objects = log.damaged.filter(({ number }) => number >= (oldest?.firstLog ?? 0))
    const copies = damagedCopies.filter(({ timestamp }) => timestamp >= (oldest?.timestamp ?? 0n))
    const harmless = log.harmless.filter(({ number }) => number >= (oldest?.firstLog ?? 0))
    const problems = [
      ...new Set([...bases, ...copies, ...harmless, ...objects].map(({ problem }) => problem)),
      ...(damage ? [damage] : []),
      ...(yield* problemsIn(Effect.as(withArchiveRetries(readCloseRecord(archive, atStart.last)), []))),
      ...(yield* checkUnsent(archive, openFolder))
    ]
    const lostBases = bases.flatMap(({ isNeeded, timestamp }) => (isNeeded ? timestamp : []))
    const ends = timeline.bases.flatMap(({ end }) => end ?? [])
    const verified: Verified = {
      bases: atStart.bases.length,
      objects: log.objects,
      changes: log.changes,
      restorable:
        problems.length === 0 ? restorableOf(timeline) : restorableDespite(timeline, { bases: lostBases, objects }),
      gaps: ends
        .filter(({ timestamp }, index) => timestamp !== ends[index - 1]?.timestamp)
        .map((end) => ({ ...end, dateMs: dateOf(timeline.last, end.timestamp) })),
      problems:
        problems.length <= problemsMax
          ? problems
          : [...problems.slice(0, problemsMax), `and ${plural(problems.length - problemsMax, "further problem")}`]
    }
    return verified
  },
  (verify): Effect.Effect<Verified, BackupError> => Effect.mapError(verify, toBackupError)
)
