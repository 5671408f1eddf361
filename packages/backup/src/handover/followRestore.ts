/**
 * A restore into a cluster that keeps following an archive while the old database still writes to it. The old database
 * then needs to stop only for the last round.
 *
 * 1. `followRestore` checks the target, opens the journal, and restores a base backup. It then runs rounds, each of
 *    which applies the log up to its end and the changes of the raw keys.
 * 2. `finishFollowing`, in another command, fences the first command. It runs one last round, restores etcd's keys,
 *    raises the timestamps, and removes the journal.
 *
 * The log may not continue from the target's position, because of a gap, retention or damage. A round then compares all
 * keys with the newest base and writes the differences, as a standby does (Follower.ts).
 */

import { Clock, Effect, Fiber, Schedule } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { withArchiveRetries } from "../base/BaseError.ts"
import { withFiles } from "../base/readBase.ts"
import { checkTarget, firstKeyOf, hasRawKeys, refuseUnlessEmpty, restoreBase } from "../base/restoreBase.ts"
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
import { hasRawChanges } from "../replay/replayRawChanges.ts"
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
/**
 * How long the archive must receive no changes before a restore may finish, which cannot be undone. This is longer than
 * a change takes to reach the archive by default.
 */
const quietMs = 2_000

export interface Followed {
  /** The target has all transactions up to this timestamp. */
  readonly timestamp: bigint
  readonly dateMs: number
  /**
   * An upper bound for the time between the upload of the round's changes and their application. It is 0 if the round
   * had no changes.
   */
  readonly lagMs: number
  /**
   * Set if the archive itself has a gap, and so lacks the later changes until its next base backup. The text is the
   * reason.
   */
  readonly gap: string | undefined
}

/**
 * Reads the base backup, and checks that the target can store its keys. The target must accept transactional keys even
 * if the base has none, because the log can add them at any time.
 */
const checkedBase = (source: Source, target: BackupEndpoint) =>
  Effect.tap(baseOf(source), (base) => checkTarget(base, target, ["txn"]))

/** Checks the target, and opens its journal, which fences any earlier restore. */
const begin = Effect.fnUntraced(function* (archive: Archive, target: BackupEndpoint, source: Source) {
  const found = yield* findJournal(target)
  const { last } = source.timeline
  const earlier = found.journal
  if (found.from === undefined) yield* refuseUnlessEmpty(target)
  else if (earlier?.log !== last.log || earlier.asked !== undefined || earlier.isAutomatic) {
    return yield* halfRestored(target, { from: found.from })
  }
  const base = yield* checkedBase(source, target)
  yield* target.raiseTimestamps(last.to)
  // Continue from an earlier journal only if the target still has keys, because a user may have emptied it. Unless that
  // journal is from a following restore, restore the raw keys again, because an ordinary restore may have written only
  // some of them.
  const hasKeys = earlier !== undefined && (yield* firstKeyOf(target)) !== undefined
  const first = {
    ...{ log: last.log, base: source.base.timestamp, target: source.target, files: [], otherKeys: 0 },
    ...(hasKeys && earlier),
    ...(!(hasKeys && earlier.follows) && { rawAt: 0n }),
    from: archive.name,
    isAutomatic: false,
    follows: true
  }
  return yield* openJournal(target, found, first, hasRawKeys(base, last.rawTs))
})

/**
 * Brings the target to the state of `wanted`. With `compares`, all keys are compared with the archive, which also
 * allows going back to an earlier state.
 */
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
    // Clear the position in the journal first, because the comparison changes the target. If it is interrupted, the
    // next round then repeats it.
    yield* journal.change(({ replay: _, ...so }) => ({ ...so, base: 0n, files: [] }))
    yield* withArchiveRetries(adoptTransactionalKeys(endpoint, stateOf(wanted.base.timestamp)))
    yield* replayFrom(wanted.base)
    yield* replay(wanted.base)
  }
  if (journal.current().rawAt === rawAtOf(wanted) && !hasRawChanges(wanted)) return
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

/**
 * Restores the archive and keeps following it. Returns when another restore has taken over. While the archive or the
 * target is unreachable, it keeps retrying.
 */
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

/**
 * Applies the last changes and completes a following restore. The result has no count of the keys, because this step
 * must not take longer for a larger database.
 */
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
  // Read the archive again, because the following restore may have applied more changes before it was fenced.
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
  // Restore etcd's keys only now, from the last copy, because a restore never overwrites an etcd key. The other files
  // are passed as done, and only serve to report the kinds that this target cannot store.
  const done = base[0].manifest.files.filter(({ kind }) => kind !== "etcd")
  const { leftOut } = yield* restoreBase(base, fenced(target, journal), {
    jobs,
    journal: { done, add: () => Effect.void }
  })
  const { changes = 0 } = journal.current().replay ?? {}
  yield* endRestore(source, target, journal, at !== undefined)
  const outcome = { keys: 0, changes, leftOut, completeUntil: endOf(source.timeline, source.base) }
  return { ...restoredOf(source, base, { ...outcome, lacksLaterObject: false }), keys: undefined }
}, Effect.mapError(toBackupError))

export const isFollowing = (target: BackupEndpoint) =>
  Effect.map(findJournal(target), ({ journal }) => journal?.follows === true)
