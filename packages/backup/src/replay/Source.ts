/**
 * The part of an archive that one restore reads: a base backup, and the log up to a timestamp. Errors about damage list
 * the times that can still be restored.
 */

import { physicalMsOf } from "@reefkv/wire"
import { Effect } from "effect"
import type { Archive, ArchiveError } from "../archive/Archive.ts"
import { within } from "../archive/within.ts"
import { withArchiveRetries } from "../base/BaseError.ts"
import { rawCopyPrefix, rawTimestampOf, rawTimestampsOf, readRawCopy } from "../base/rawCopies.ts"
import { type Base, checkBase, damageError, findDamagedFiles, neededFiles, withFiles } from "../base/readBase.ts"
import { BackupError, codeOf } from "../common/BackupError.ts"
import { plural } from "../common/units.ts"
import { objectError } from "../log/envelope.ts"
import { findTimeline, isDamage } from "../log/findTimeline.ts"
import type { LogChange, LogHead, LogObject } from "../log/LogObject.ts"
import { openLogReader, type ReadError } from "../log/LogReader.ts"
import { readAnnouncedBase } from "../log/readAnnouncedBase.ts"
import { logName, readLogObject } from "../log/readLog.ts"
import { basePrefix, type RestorePlan, restorableOf, restorableText, type Timeline } from "../log/Timeline.ts"
import { type Damage, restorableDespite } from "./damage.ts"
import { type OnProgress, progressOfStep } from "./RestoreProgress.ts"
import { skipDamage } from "./skipDamage.ts"

export interface Source extends RestorePlan {
  readonly archive: Archive
  readonly timeline: Timeline
  /** Describes the damaged objects that made the restore choose this base instead of another. */
  readonly avoided?: ReadonlyArray<string>
  /** Called for each damaged object of the log that the restore can do without. */
  readonly onAvoided?: (problem: string) => void
  /**
   * The timestamp of the raw keys to restore, which may belong to another base. The default is this base's last raw
   * copy before the target.
   */
  readonly rawAt?: bigint | undefined
}

/** An object of the source cannot be read. Another source may not need it: see detours.ts. */
export class DamagedSource extends BackupError {
  /** What is wrong with the object, without advice. */
  readonly problem: string
  /** The number of the damaged object, if it is a log object. */
  readonly object: number | undefined
  readonly damage: Damage

  constructor(text: string, timeline: Timeline, damage: Damage, code: BackupError["code"]) {
    const left = `${restorableText(restorableDespite(timeline, damage))}, unless \`ctl backup verify\` finds further damage`
    super({ code, message: sentences(text, left) })
    this.problem = text.split("\n")[0] ?? ""
    this.object = damage.objects[0]?.number
    this.damage = damage
  }
}

/** Retention has deleted the source's base during the restore. The archive has a newer one. */
export class DeletedSource extends BackupError {}

export const toBackupError = <E>(error: E | ArchiveError): Exclude<E, ArchiveError> | BackupError => {
  if ((error as { readonly _tag?: string })._tag !== "ArchiveError") return error as Exclude<E, ArchiveError>
  const { message, reason } = error as ArchiveError
  return new BackupError({
    code: codeOf(error as ArchiveError),
    message,
    ...(reason === "unreachable" && { reason: "unavailable" })
  })
}

export const sentences = (...parts: ReadonlyArray<string>): string =>
  parts.map((part) => part.replace(/\.$/, "")).join(". ")

export const deletedText = (timeline: Timeline): string =>
  sentences(
    "the archive's writer has deleted the base of this restore, because it became older than `keep`",
    restorableText(restorableOf(timeline))
  )

/**
 * Turns the error of an unreadable object into a `DeletedSource` or a `DamagedSource`. The timeline is read again to
 * decide that, because the retention of a running writer may have deleted the object.
 */
const explained = ({ archive, base }: Source, damage: Damage) =>
  Effect.fnUntraced(function* (error: ReadError): Effect.fn.Return<never, ReadError> {
    if (!isDamage(error) && error.reason !== "wrong-key") return yield* error
    const found = yield* Effect.mapError(findTimeline(archive), () => error)
    if (found === undefined) return yield* error
    const { timeline } = found
    const isDeleted = found.damage === undefined && !timeline.bases.some(({ sha256 }) => sha256 === base.sha256)
    if (isDeleted) return yield* new DeletedSource({ code: "unusable", message: deletedText(timeline) })
    return yield* new DamagedSource(error.message, timeline, damage, codeOf(error))
  })

const inBase = <A>(source: Source, read: Effect.Effect<A, ReadError>) =>
  Effect.catch(read, explained(source, { bases: [source.base.timestamp], objects: [] }))

export const rawAtOf = ({ base, rawAt, target }: Source): bigint => rawAt ?? rawTimestampOf(base, target)

/**
 * Returns the files of the source's raw keys and etcd keys, without the changes in the log. `own` is the source's base,
 * if the caller has already read it.
 */
export const readRawKeys = Effect.fnUntraced(function* (source: Source, own?: Base) {
  const { archive, base, timeline } = source
  const rawAt = rawAtOf(source)
  const owner = timeline.bases.find((entry) => rawTimestampsOf(entry).includes(rawAt)) ?? base
  const folder = basePrefix(owner.timestamp)
  if (rawAt !== owner.timestamp) {
    return { folder: folder + rawCopyPrefix(rawAt), keys: yield* readRawCopy(within(archive, folder), rawAt) }
  }
  const whole = own !== undefined && rawAt === base.timestamp ? own : yield* readAnnouncedBase(archive, owner)
  return { folder, keys: withFiles(whole, ({ kind }) => kind !== "txn") }
})

const filesAt = (folder: string, [{ manifest }]: Base) =>
  manifest.files.map((file) => ({ ...file, name: folder + file.name }))

/**
 * Returns the source's base combined with the source's raw keys. The files of transactional keys come first, so their
 * positions in the list do not depend on which raw keys are chosen.
 */
export const baseOf = Effect.fnUntraced(
  function* (source: Source) {
    const own = yield* readAnnouncedBase(source.archive, source.base)
    const { folder, keys } = yield* readRawKeys(source, own)
    const txn = withFiles(own, ({ kind }) => kind === "txn")
    const files = [...filesAt(basePrefix(source.base.timestamp), txn), ...filesAt(folder, keys)]
    const base: Base = [{ ...own[0], archive: source.archive, manifest: { ...own[0].manifest, files } }]
    return base
  },
  (read, source) => inBase(source, read)
)

export const checkBaseOf = (source: Source, base: Base, onProgress: OnProgress) =>
  inBase(source, checkBase(neededFiles(base), progressOfStep("check-base", onProgress)))

export interface Visited {
  readonly object: LogObject
  /** The changes of one object that the restore applies, in the order of their commits. */
  readonly changes: ReadonlyArray<LogChange>
  /** The number of the log object that contains `changes`. */
  readonly number: number
  /** The number of the next object. It is undefined if this object reaches the target. */
  readonly next: number | undefined
}

/**
 * Fails if the object could be a stale writer's, because its successor does not confirm it and retention has freed its
 * name. Only the last object of a restore needs this check, because the reader confirms all others.
 */
const checkRetained = Effect.fnUntraced(function* ({ archive }: Source, object: LogHead) {
  const successor = yield* Effect.catchIf(
    withArchiveRetries(readLogObject(archive, object.number + 1)),
    (error) => isDamage(error) || error.reason === "wrong-key",
    () => Effect.undefined
  )
  if (successor?.previous === object.sha256) return
  const firstLog = (yield* findTimeline(archive))?.timeline.bases[0]?.firstLog ?? 0
  if (object.number < firstLog) return yield* objectError(archive, logName(object.number), "was deleted")
})

/**
 * Calls `visit` for each log object from `first` on, until an object reaches the target timestamp. Changes at or before
 * the timestamp `after` are left out.
 */
export const walkLog = Effect.fnUntraced(function* <E>(
  source: Source,
  first: number,
  step: { readonly name: "check-log" | "log"; readonly onProgress: OnProgress },
  visit: (visited: Visited) => Effect.Effect<void, E>,
  after = source.base.timestamp
) {
  const { archive, base, target, timeline } = source
  const nextObject = yield* openLogReader(archive, first, timeline.last, {
    known: timeline.known,
    onDamage: source.onAvoided
  })
  let before: LogHead | undefined
  const total = physicalMsOf(target) - physicalMsOf(base.timestamp) + 1
  let reached = base.timestamp
  let count = 0
  for (let number = first; reached < target && number <= timeline.last.number; number++) {
    const damage = { bases: [], objects: [{ number, after: reached }] }
    const object: LogObject = yield* nextObject.pipe(
      Effect.catchIf(isDamage, (error) => skipDamage(source, nextObject, { number, before, error })),
      Effect.catch(explained(source, damage))
    )
    if (object.to >= target && object.number < timeline.last.number) {
      yield* Effect.catch(checkRetained(source, object), explained(source, damage))
    }
    number = object.number
    before = object
    const changes = object.changes.filter(({ commitTs }) => commitTs > after && commitTs <= target)
    if (object.to > reached) reached = object.to
    yield* visit({ object, changes, number, next: reached < target ? number + 1 : undefined })
    count += changes.length
    const done = reached < target ? physicalMsOf(reached) - physicalMsOf(base.timestamp) : total
    step.onProgress?.({ step: step.name, done, total, note: plural(count, "change") })
  }
}, Effect.scoped)

const failIfAny = (problems: ReadonlyArray<string>) =>
  problems.length > 0 ? Effect.fail(damageError(problems)) : Effect.void

/** Handles an error of the base's restore. If a file was deleted or damaged since the check, a new check names the cause. */
export const explainInBase = (source: Source, base: Base) =>
  Effect.fnUntraced(function* (error: ReadError) {
    if (isDamage(error) || error.reason === "wrong-key")
      yield* inBase(source, Effect.flatMap(findDamagedFiles(neededFiles(base)), failIfAny))
    return yield* error
  })
