/**
 * Restores a continuous archive to one moment, into an empty cluster or embedded store:
 *
 *   check the base and the log ─▶ journal ─▶ raise the timestamps ─▶ base ─▶ log ─▶ mark for the writer ─▶ remove the journal
 *
 * The journal is written before the first key and removed after the last one, so a part of the data never looks like the whole.
 * No program sees the target of a loader, so its objects are checked only while they are written.
 */
import type { Archive } from "@reefkv/archive/internal"
import type { KvError } from "@reefkv/client"
import { Effect } from "effect"
import type { Base } from "../base/readBase.ts"
import { readRange } from "../base/readRange.ts"
import { checkTarget, refuseUnlessEmpty } from "../base/restoreBase.ts"
import type { BackupError } from "../common/BackupError.ts"
import { changes, everything } from "../common/pages.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { type KindData, writeAll } from "../endpoint/clusterData.ts"
import { markHistoryStart } from "../endpoint/historyStart.ts"
import { endOf } from "../log/Timeline.ts"
import { markRestored } from "../writer/takeover.ts"
import { newSource, type ReplayOptions, requireLog, resumedSource } from "./chooseSource.ts"
import { downloadedOnce, downloadsOf } from "./Downloads.ts"
import { aroundDamage } from "./detours.ts"
import { findCompleteUntil } from "./findCompleteUntil.ts"
import { fenced, restoreRestOfBase, stillValid } from "./journaledBase.ts"
import { type Restored, restoredOf } from "./Restored.ts"
import { type FoundJournal, findJournal, type Journal, type OpenJournal, openJournal } from "./RestoreJournal.ts"
import { progressOfStep } from "./RestoreProgress.ts"
import { replayLog } from "./replayLog.ts"
import { baseOf, checkBaseOf, explainInBase, rawAtOf, type Source, toBackupError, walkLog } from "./Source.ts"

export const jobsDefault = 4
/** A result names at most so many damaged objects. */
const problemsMax = 100

/** The log does not say whether a put has added a key, so the keys are counted at the end. */
const countKeys = Effect.fnUntraced(function* ({ data, loader }: BackupEndpoint, txn: KindData) {
  if (loader !== undefined) return yield* loader.countTxnKeys
  const { chunks } = yield* readRange(txn, everything, yield* data.heldTimestamp(everything), undefined)
  const next = Effect.catchTag(chunks, "RangeDeleted", Effect.die)
  let count = 0
  for (let chunk = yield* next; chunk !== undefined; chunk = yield* next) count += chunk.count
  return count
}, Effect.scoped)

export interface SourceOptions extends ReplayOptions {
  readonly isAutomatic?: boolean
  /** Called after the last write, and before the timestamp that marks the end of the restore. */
  readonly onWritten?: () => void
  /** See `StagedRestore.onLoaded`. */
  readonly onLoaded?: (limitMs: number) => void
}

const rawAtIn = ({ base, rawAt }: Journal): bigint => rawAt ?? base

/** An interrupted restore goes on with other raw keys than those that it has begun to write. It applies the log again. */
const dropRawKeys = Effect.fnUntraced(function* ({ data }: BackupEndpoint, journal: OpenJournal, txnFiles: number) {
  // The journal keeps its `rawAt` until the keys are gone, so an interrupted deletion is repeated.
  yield* journal.change(({ replay: _, ...so }) => ({
    ...so,
    files: so.files.flatMap(([first, end]) => (first < txnFiles ? [[first, Math.min(end, txnFiles)] as const] : [])),
    otherKeys: 0
  }))
  // With API version V1, a raw scan would return the rows of the transactions, and such a target has no raw keys beside them.
  if (data.form.apiVersion === "V1" && txnFiles > 0) return
  for (const raw of [...data.kindsFor(["raw"]), ...data.families]) {
    yield* writeAll(raw, changes(raw.pages(everything, 0n), Effect.undefined), () => {})
  }
})

/** Reads all objects that the restore still needs. */
const check = Effect.fnUntraced(function* (
  source: Source,
  target: BackupEndpoint,
  progress: Journal | undefined,
  { onProgress }: SourceOptions
) {
  const base = yield* baseOf(source)
  yield* checkTarget(base, target)
  if (progress?.replay === undefined || rawAtIn(progress) !== rawAtOf(source)) {
    yield* checkBaseOf(source, base, onProgress)
  }
  if (progress !== undefined) return { source, base }
  let hasChanges = false
  yield* walkLog(source, source.base.firstLog, { name: "check-log", onProgress }, (visited) =>
    Effect.sync(() => {
      hasChanges ||= visited.changes.length > 0
    })
  )
  if (hasChanges) yield* checkTarget(base, target, ["txn"])
  return { source, base }
})

/** Call it after the last write. `hasTime`: the user has chosen the time. */
export const endRestore = Effect.fnUntraced(function* (
  { target, timeline }: Source,
  endpoint: BackupEndpoint,
  journal: OpenJournal,
  hasTime: boolean,
  isOnlyWriter?: () => boolean
) {
  yield* Effect.andThen(journal.checkFence, markHistoryStart(endpoint))
  yield* markRestored(endpoint, timeline, { target, hasTime, isAutomatic: journal.current().isAutomatic, isOnlyWriter })
  yield* journal.remove
})

const write = Effect.fnUntraced(function* (
  { base, source }: { readonly base: Base; readonly source: Source },
  target: BackupEndpoint,
  found: FoundJournal,
  progress: Journal | undefined,
  options: SourceOptions
) {
  const {
    at,
    asked = at?.toString() ?? found.journal?.asked,
    isAutomatic = false,
    jobs = jobsDefault,
    onProgress
  } = options
  const { archive, avoided = [], timeline } = source
  const recordedEnd = found.journal?.target === source.target ? found.journal.completeUntil : undefined
  const presentEnd = yield* findCompleteUntil(source)
  const completeUntil = recordedEnd !== undefined && recordedEnd < presentEnd ? recordedEnd : presentEnd
  const txnFiles = base[0].manifest.files.filter(({ kind }) => kind === "txn")
  // The source's later timestamps count too: users may have kept lease tokens and revisions of the time that is undone.
  yield* target.raiseTimestamps(timeline.last.to)
  const journal = yield* openJournal(target, found, {
    log: timeline.last.log,
    base: source.base.timestamp,
    ...(asked !== undefined && { asked }),
    isAutomatic: found.journal?.isAutomatic ?? isAutomatic,
    files: [],
    otherKeys: 0,
    ...progress,
    avoided,
    rawAt: progress === undefined ? rawAtOf(source) : rawAtIn(progress),
    completeUntil,
    from: archive.name,
    target: source.target
  })
  const endpoint = fenced(target, journal)
  if (journal.current().rawAt !== rawAtOf(source)) {
    yield* dropRawKeys(endpoint, journal, txnFiles.length)
    yield* journal.change((so) => ({ ...so, rawAt: rawAtOf(source) }))
  }
  if (journal.current().replay === undefined) {
    const leftOut = yield* restoreRestOfBase(base, endpoint, journal, {
      jobs,
      progress: progressOfStep("base", onProgress)
    }).pipe(Effect.catchTag(["ArchiveError", "BackupError"], explainInBase(source, base)))
    yield* journal.change((so) => ({ ...so, replay: { next: source.base.firstLog, changes: 0, leftOut } }))
  }
  const txn = endpoint.data.kindsFor(["txn"])[0]!
  const damaged = new Set(avoided)
  const onAvoided = (problem: string) => void (damaged.size < problemsMax && damaged.add(problem))
  const applied = yield* replayLog({ ...source, onAvoided }, txn, journal, { damaged, jobs, onProgress })
  const txnKeys = applied === 0 ? txnFiles.reduce((sum, { items }) => sum + items, 0) : yield* countKeys(endpoint, txn)
  if (damaged.size > 0) {
    yield* journal.checkFence
    // If the database continues the archive, its writer then begins with a new base (writer/BaseSchedule.ts).
    yield* endpoint.records.set(`log/${timeline.last.log}/damaged-base`, String(timeline.bases.at(-1)?.timestamp))
  }
  options.onWritten?.()
  // No client can open the target of a loader, and `restoreIfEmpty` ends before its program gets the database.
  const isExclusive = target.loader !== undefined || isAutomatic
  // Nothing has counted the writes during and after an interrupted attempt.
  const isOnlyWriter = () => isExclusive || (found.from === undefined && target.isOnlyWriter?.() === true)
  yield* endRestore(source, endpoint, journal, journal.current().asked !== undefined, isOnlyWriter)
  const { otherKeys, replay } = journal.current()
  return restoredOf({ ...source, avoided: [...damaged] }, base, {
    keys: txnKeys + otherKeys,
    changes: applied,
    completeUntil,
    lacksLaterObject: presentEnd < endOf(timeline, source.base),
    leftOut: replay!.leftOut
  })
})

/** The caller has made sure that the target is empty, or that the source continues its unfinished restore. */
export const restoreSource = Effect.fnUntraced(function* (
  given: Source,
  target: BackupEndpoint,
  found: FoundJournal,
  options: SourceOptions
) {
  const downloads = yield* downloadsOf(given.archive)
  const progress = yield* stillValid(target, found.journal)
  const { catalogDamage } = given.timeline
  const first: Source = {
    ...given,
    archive: downloads.of(given.archive),
    avoided: [...(found.journal?.avoided ?? []), ...(catalogDamage === undefined ? [] : [catalogDamage])],
    rawAt: given.rawAt ?? (progress && rawAtIn(progress))
  }
  if (target.loader !== undefined) {
    downloads.stopKeeping()
    const load = Effect.fnUntraced(function* (source: Source) {
      const base = yield* baseOf(source)
      // An attempt with another source may have replaced the journal and the keys. A loader cannot delete only the raw keys.
      const now = yield* findJournal(target)
      const { journal } = now
      const isOwn = journal?.base === source.base.timestamp && rawAtIn(journal) === rawAtOf(source)
      return yield* write({ source, base }, target, now, isOwn ? journal : undefined, options)
    })
    return yield* aroundDamage(first, load)
  }
  const checking = (source: Source) => check(source, target, progress, options)
  // A target that has keys of one base cannot continue with another.
  const checked = yield* aroundDamage(first, checking, { keepsBase: progress !== undefined })
  downloads.stopKeeping()
  return yield* write(checked, target, found, progress, options)
}, Effect.scoped)

/** After an interruption, the same call continues the restore, to the same moment. */
export const restoreAt = Effect.fnUntraced(
  function* (given: Archive, endpoint: BackupEndpoint, options: ReplayOptions = {}) {
    const archive = yield* downloadedOnce(given)
    const log = yield* requireLog(archive)
    const found = yield* findJournal(endpoint)
    if (found.from !== undefined) {
      return yield* restoreSource(
        yield* resumedSource(archive, log, endpoint, found, options),
        endpoint,
        found,
        options
      )
    }
    const source = yield* newSource(archive, log, options.at)
    yield* refuseUnlessEmpty(endpoint)
    return yield* restoreSource(source, endpoint, found, options)
  },
  (restore): Effect.Effect<Restored, BackupError | KvError> => Effect.mapError(Effect.scoped(restore), toBackupError)
)
