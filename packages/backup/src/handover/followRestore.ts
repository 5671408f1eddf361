/**
 * A restore into a cluster that follows an archive which is still written, so that the old database stops only for the last round:
 *
 *   check ─▶ journal ─▶ base ─▶ rounds: the log up to its end, and raw keys that have a newer copy
 *   another command:  takes the fence ─▶ one round ─▶ etcd's keys ─▶ raise the timestamps ─▶ remove the journal
 *
 * If the log does not lead on from the target's position, after a gap, retention or damage, a round compares all keys with the
 * newest base and writes the differences, as a standby does (Follower.ts).
 */

import type { Archive } from "@reefkv/archive/internal"
import { Clock, Effect, Fiber, Schedule } from "effect"
import { withArchiveRetries } from "../base/BaseError.ts"
import { withFiles } from "../base/readBase.ts"
import { checkTarget, firstKeyOf, refuseUnlessEmpty, restoreBase } from "../base/restoreBase.ts"
import { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { halfRestored } from "../endpoint/restoreMark.ts"
import { dateOf } from "../log/calendar.ts"
import { currentBaseOf, endOf } from "../log/Timeline.ts"
import { newSource, type ReplayOptions, requireLog } from "../replay/chooseSource.ts"
import { fenced, restoreRestOfBase } from "../replay/journaledBase.ts"
import { restoredOf } from "../replay/Restored.ts"
import { findJournal, type OpenJournal, openJournal } from "../replay/RestoreJournal.ts"
import { progressOfStep, waiting } from "../replay/RestoreProgress.ts"
import { replayLog } from "../replay/replayLog.ts"
import { endRestore, jobsDefault } from "../replay/restoreAt.ts"
import {
  baseOf,
  DamagedSource,
  DeletedSource,
  explainInBase,
  rawAtOf,
  type Source,
  toBackupError
} from "../replay/Source.ts"
import { stateAt } from "./ArchivedState.ts"
import { adoptRawKeys, adoptTransactionalKeys } from "./differences.ts"

const roundMs = 500
const retryMs = 2_000
/** A finish cannot be undone, so the archive must be still for longer than a change takes to reach it by default. */
const quietMs = 2_000

export interface Followed {
  /** The target has all transactions up to this timestamp. */
  readonly timestamp: bigint
  readonly dateMs: number
  /** How long after their upload the round's changes were applied, at most. It is 0 if there were none. */
  readonly lagMs: number
  /** Why the archive itself lacks the later changes, until its next base. */
  readonly gap: string | undefined
}

/** The log can bring transactions at any time, so the target must fit them. */
const checkedBase = (source: Source, target: BackupEndpoint) =>
  Effect.tap(baseOf(source), (base) => checkTarget(base, target, ["txn"]))

/** Checks the target, and takes the fence. */
const begin = Effect.fnUntraced(function* (archive: Archive, target: BackupEndpoint, source: Source) {
  const found = yield* findJournal(target)
  const { last } = source.timeline
  const earlier = found.journal
  if (found.from === undefined) yield* refuseUnlessEmpty(target)
  else if (earlier?.log !== last.log || earlier.asked !== undefined || earlier.isAutomatic) {
    return yield* halfRestored(target, { from: found.from })
  }
  yield* checkedBase(source, target)
  yield* target.raiseTimestamps(last.to)
  // A user may have emptied the target, and an ordinary restore may have written only some of the raw keys.
  const hasKeys = earlier !== undefined && (yield* firstKeyOf(target)) !== undefined
  return yield* openJournal(target, found, {
    ...{ log: last.log, base: source.base.timestamp, target: source.target, files: [], otherKeys: 0 },
    ...(hasKeys && earlier),
    ...(!(hasKeys && earlier.follows) && { rawAt: 0n }),
    from: archive.name,
    isAutomatic: false,
    follows: true
  })
})

/** Gives the target the state of `wanted`. With `compares`, that may be an earlier one than it has. */
const advance = Effect.fnUntraced(function* (
  wanted: Source,
  target: BackupEndpoint,
  journal: OpenJournal,
  { compares = false, jobs = jobsDefault, onProgress }: ReplayOptions & { readonly compares?: boolean }
) {
  const { archive, timeline } = wanted
  if (timeline.last.log !== journal.current().log) {
    return yield* new BackupError({ message: `${archive.name} holds another backup now: restore into a new cluster` })
  }
  const endpoint = fenced(target, journal)
  const stateOf = (ts: bigint) => stateAt(archive, timeline, ts, endpoint.data.nowSeconds)
  const replayFrom = ({ firstLog, timestamp }: Source["base"]) =>
    journal.change((so) => ({ ...so, base: timestamp, replay: { next: firstLog, changes: 0, leftOut: [] } }))
  const replay = (base: Source["base"]) =>
    replayLog({ ...wanted, base }, endpoint.data.kindsFor(["txn"])[0]!, journal, {
      damaged: new Set(),
      jobs,
      onProgress
    })

  const byLog = Effect.gen(function* () {
    const { base: baseTs, replay: position } = journal.current()
    const reached = position?.after ?? baseTs
    const base = timeline.bases.findLast(({ timestamp }) => (position ? timestamp <= reached : timestamp === baseTs))
    if (compares || base === undefined || endOf(timeline, base) < wanted.target) return false
    if (position === undefined) {
      const source = { ...wanted, base, rawAt: base.timestamp }
      const files = withFiles(yield* baseOf(source), ({ kind }) => kind === "txn")
      const steps = { jobs, progress: progressOfStep("base", onProgress) }
      yield* restoreRestOfBase(files, endpoint, journal, steps).pipe(
        Effect.catchTag(["ArchiveError", "BackupError"], explainInBase(source, files))
      )
      yield* replayFrom(base)
    }
    if (reached < wanted.target) yield* replay(base)
    return true
  })
  const isReplaceable = (error: unknown) =>
    error instanceof DamagedSource &&
    wanted.base.timestamp > (journal.current().replay?.after ?? journal.current().base)
  if (!(yield* Effect.catchIf(byLog, isReplaceable, () => Effect.succeed(false)))) {
    onProgress?.(waiting("the log does not lead on from here, so all keys are compared with a base"))
    // The target now leaves its position, so an interrupted comparison is repeated.
    yield* journal.change(({ replay: _, ...so }) => ({ ...so, base: 0n, files: [] }))
    yield* withArchiveRetries(adoptTransactionalKeys(endpoint, stateOf(wanted.base.timestamp)))
    yield* replayFrom(wanted.base)
    yield* replay(wanted.base)
  }
  if (journal.current().rawAt === rawAtOf(wanted)) return
  yield* checkedBase(wanted, target)
  yield* journal.change((so) => ({ ...so, rawAt: 0n }))
  // With API version V1 the archive has no raw keys, and a raw scan would return the rows of the transactions.
  if (endpoint.data.form.apiVersion !== "V1") yield* withArchiveRetries(adoptRawKeys(endpoint, stateOf(wanted.target)))
  yield* journal.change((so) => ({ ...so, rawAt: rawAtOf(wanted) }))
})

const sourceIn = (archive: Archive, at: ReplayOptions["at"]) =>
  Effect.flatMap(requireLog(archive), (log) => newSource(archive, log, at))

const gapOf = ({ timeline }: Source): string | undefined =>
  currentBaseOf(timeline) === undefined ? timeline.bases.at(-1)?.end?.reason : undefined

const canPass = (error: { readonly reason?: string | undefined }): boolean =>
  error instanceof DeletedSource || ["unavailable", "deadline", "undetermined"].includes(error.reason ?? "")

/** Returns when another restore has taken over. It outlasts an archive or a target that is away. */
export const followRestore = Effect.fnUntraced(function* <E, R>(
  archive: Archive,
  target: BackupEndpoint,
  options: Pick<ReplayOptions, "jobs" | "onProgress"> & {
    readonly onRound: (followed: Followed) => Effect.Effect<void, E, R>
  }
) {
  let source = yield* sourceIn(archive, undefined)
  const journal = yield* begin(archive, target, source)
  let lookedMs = yield* Clock.currentTimeMillis
  let isFirst = true
  const round = Effect.gen(function* () {
    yield* journal.checkFence
    const [beganMs, before] = [yield* Clock.currentTimeMillis, journal.current().replay]
    source = yield* sourceIn(archive, undefined)
    const onProgress: ReplayOptions["onProgress"] = (progress) =>
      void ((isFirst || progress.step === "wait") && options.onProgress?.(progress))
    yield* advance(source, target, journal, { jobs: options.jobs, onProgress })
    const { replay } = journal.current()
    const lagMs = replay === before ? 0 : (yield* Clock.currentTimeMillis) - lookedMs
    lookedMs = beganMs
    isFirst = false
    return { timestamp: source.target, dateMs: dateOf(source.timeline.last, source.target), lagMs, gap: gapOf(source) }
  }).pipe(
    Effect.mapError(toBackupError),
    Effect.tapError((error) => Effect.sync(() => canPass(error) && options.onProgress?.(waiting(error.message)))),
    Effect.retry({ while: canPass, schedule: Schedule.spaced(retryMs) })
  )
  const error = yield* Effect.flip(
    Effect.forever(Effect.andThen(Effect.flatMap(round, options.onRound), Effect.sleep(roundMs)))
  )
  if (!journal.isTakenOver()) return yield* Effect.fail(error)
}, Effect.mapError(toBackupError))

/** Its time does not grow with the data, so the result has no count of the keys. */
export const finishFollowing = Effect.fnUntraced(function* (
  archive: Archive,
  target: BackupEndpoint,
  options: ReplayOptions
) {
  const { at, jobs = jobsDefault } = options
  const whole = Effect.tap(sourceIn(archive, at), (source) => {
    const gap = at === undefined ? gapOf(source) : undefined
    const message = `${archive.name} lacks the newest changes, because ${gap}. Let its writer complete the next base, or name a time with --at`
    return gap === undefined ? Effect.void : new BackupError({ message })
  })
  const journal = yield* begin(archive, target, yield* whole)
  // The follower may have gone on until it lost the fence, so the archive is read again.
  const source = yield* whole
  const quiet = yield* Effect.forkChild(Effect.sleep(at === undefined ? quietMs : 0))
  yield* advance(source, target, journal, { ...options, compares: at !== undefined })
  yield* target.raiseTimestamps(source.timeline.last.to)
  yield* Fiber.join(quiet)
  if (at === undefined && (yield* whole).timeline.last.logBytes !== source.timeline.last.logBytes) {
    const message = `${archive.name} is still receiving changes. Stop the writers of its database, and run this command again`
    return yield* new BackupError({ message })
  }
  const base = yield* baseOf(source)
  // A key of etcd is never overwritten, so only the last copy is restored. The other files only name what has no place here.
  const done = base[0].manifest.files.filter(({ kind }) => kind !== "etcd")
  const { leftOut } = yield* restoreBase(base, target, { jobs, journal: { done, add: () => Effect.void } })
  const { changes = 0 } = journal.current().replay ?? {}
  yield* endRestore(source, target, journal, at !== undefined)
  const outcome = { keys: 0, changes, leftOut, completeUntil: endOf(source.timeline, source.base) }
  return { ...restoredOf(source, base, { ...outcome, lacksLaterObject: false }), keys: undefined }
}, Effect.mapError(toBackupError))

export const isFollowing = (target: BackupEndpoint) =>
  Effect.map(findJournal(target), ({ journal }) => journal?.follows === true)
