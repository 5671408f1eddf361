/** Decides what a restore reads: the moment that the user asks for, or the moment of the restore that it continues. */

import { physicalMsOf } from "@reefkv/wire"
import { Clock, Effect, Option, Result, Stream } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { withArchiveRetries } from "../base/BaseError.ts"
import { manifestName } from "../base/Manifest.ts"
import { rawTimestampOf } from "../base/rawCopies.ts"
import { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { dateOf } from "../log/calendar.ts"
import { type FoundTimeline, findTimeline } from "../log/findTimeline.ts"
import {
  basesPrefix,
  currentBaseOf,
  endOf,
  meaningsOf,
  planRestore,
  restorableOf,
  restorableText,
  timeText
} from "../log/Timeline.ts"
import type { Moment } from "./Moment.ts"
import type { FoundJournal } from "./RestoreJournal.ts"
import type { OnProgress } from "./RestoreProgress.ts"
import { deletedText, type Source, sentences } from "./Source.ts"

export interface ReplayOptions {
  /** The moment to restore. By default, the newest state is restored. */
  readonly at?: Moment | undefined
  /** The text from which `at` was parsed. A restore that was started with the same text is continued. */
  readonly asked?: string | undefined
  /** The number of concurrent writes. */
  readonly jobs?: number | undefined
  readonly onProgress?: OnProgress
}

export const hasObject = (archive: Archive, prefix: string) =>
  Effect.map(withArchiveRetries(Stream.runHead(archive.list(prefix, { limit: 1 }))), Option.isSome)

/**
 * True if the archive has a manifest. This reads the object instead of listing it, so that a manual backup can be
 * restored with only the permission to read.
 */
export const isManualBackup = (archive: Archive) =>
  Effect.map(withArchiveRetries(Effect.scoped(archive.read(manifestName))), (content) => content !== undefined)

/**
 * Finds the timeline of a continuous backup. Returns undefined only if the archive has answered that it holds no such
 * backup.
 */
export const findLog = Effect.fnUntraced(function* (archive: Archive) {
  // Look for bases before the log. A writer creates its log before its first base, so in this order a starting writer
  // never looks like bases without a log.
  const hasBase = yield* hasObject(archive, basesPrefix)
  const found = yield* findTimeline(archive)
  if (found !== undefined || !hasBase) return found
  return yield* new BackupError({
    message: `${archive.name} has bases, but its folder log is missing. Each complete folder in ${basesPrefix} can be restored like a manual backup`
  })
})

export const requireLog = Effect.fnUntraced(function* (archive: Archive) {
  const found = yield* findLog(archive)
  return found ?? (yield* new BackupError({ message: `${archive.name} holds no continuous backup` }))
})

/**
 * Chooses the base and the target timestamp for a new restore. If the end of the log is damaged, the newest state is
 * unknown, so this fails unless the user has chosen an earlier time.
 */
export const newSource = Effect.fnUntraced(function* (
  archive: Archive,
  { damage, timeline }: FoundTimeline,
  at: Moment | undefined
): Effect.fn.Return<Source, BackupError> {
  // For a past time after the end of an intact log, restore the newest state. An idle database writes no log objects,
  // so that is the best known state for such a time.
  const atMs = typeof at === "bigint" ? dateOf(timeline.last, at) : (at ?? 0)
  const { to } = timeline.last
  const isAfterEnd =
    typeof at === "bigint" ? at > to : at !== undefined && meaningsOf(timeline, at).every((ms) => ms > physicalMsOf(to))
  if (isAfterEnd && atMs > (yield* Clock.currentTimeMillis)) {
    const future = `${archive.name}: ${timeText(atMs)} is in the future, after the archive's last entry`
    return yield* new BackupError({ message: sentences(future, restorableText(restorableOf(timeline))) })
  }
  const isIdle = isAfterEnd && damage === undefined && currentBaseOf(timeline) !== undefined
  const plan = yield* Effect.result(planRestore(timeline, isIdle ? undefined : at))
  if (damage !== undefined && (at === undefined || Result.isFailure(plan))) {
    return yield* new BackupError({
      code: "damaged",
      message: sentences(damage, restorableText(restorableOf(timeline)))
    })
  }
  if (Result.isFailure(plan)) return yield* new BackupError({ message: `${archive.name}: ${plan.failure.message}` })
  return { archive, timeline, ...plan.success }
})

/**
 * Returns the source with which the target's unfinished restore continues. Fails with the reason if the caller asks for
 * a different restore, or if the restore cannot be continued.
 */
export const resumedSource = Effect.fnUntraced(function* (
  archive: Archive,
  { damage, timeline }: FoundTimeline,
  { noun }: BackupEndpoint,
  { from, journal }: FoundJournal,
  { at, asked = at?.toString(), isAutomatic = false }: ReplayOptions & { readonly isAutomatic?: boolean }
): Effect.fn.Return<Source, BackupError> {
  const refuse = (...why: ReadonlyArray<string>) => new BackupError({ message: sentences(...why) })
  const has = `the ${noun} has an unfinished restore from ${from}`
  const orNew = `restore into a new ${noun}`
  if (journal?.log !== timeline.last.log)
    return yield* refuse(`${has}, which is another backup`, `Finish it, or ${orNew}`)
  if (journal.follows) return yield* refuse(`${has}, which follows that archive`, "Finish it with `reefkv ctl restore`")
  const base = timeline.bases.find(({ timestamp }) => timestamp === journal.base)
  if (damage !== undefined && (base === undefined || journal.target > timeline.last.to)) return yield* refuse(damage)
  if (base === undefined) return yield* refuse(deletedText(timeline), `The ${noun} has a part of the data, so ${orNew}`)
  const targetMs = dateOf(timeline.last, journal.target)
  const isSameDate = typeof at === "number" && meaningsOf(timeline, at).includes(physicalMsOf(journal.target))
  const isSame =
    at === journal.target || at === targetMs || isSameDate || (asked !== undefined && asked === journal.asked)
  // Refuse to continue a restore to another time than the caller wants. Without a time, a user means the newest state,
  // but an automatic restore at a program's start accepts the time that a user chose earlier.
  if (at === undefined ? journal.asked !== undefined && !isAutomatic : !isSame) {
    return yield* refuse(`${has} to the time ${timeText(targetMs)}`, `Finish it with that time, or ${orNew}`)
  }
  // An automatic restore continues to the archive's newest state rather than to its original target, so that it does
  // not miss the changes since it began.
  const wantsNewest = at === undefined && journal.asked === undefined && (journal.isAutomatic || isAutomatic)
  if (!wantsNewest) return { archive, timeline, base, target: journal.target }
  if (damage !== undefined) return yield* refuse(damage)
  const newest = timeline.bases.at(-1) ?? base
  if (base.end !== undefined && base.end.timestamp < endOf(timeline, newest)) {
    return yield* refuse(`${has}, and that archive has a newer state after a gap`, `To get it, ${orNew}`)
  }
  return { archive, timeline, base, target: endOf(timeline, base), rawAt: rawTimestampOf(newest) }
})
