/**
 * Restores a continuous archive to one moment, into an empty cluster or embedded store:
 *
 *   check the base and the log ─▶ journal ─▶ raise the timestamps ─▶ base ─▶ log ─▶ mark for the writer ─▶ remove the journal
 *
 * The journal is written before the first key and removed after the last one, so a part of the data never looks like the whole.
 */
import type { Archive } from "@reefkv/archive/internal"
import type { KvError } from "@reefkv/client"
import { Effect } from "effect"
import type { Base } from "../base/readBase.ts"
import { readRange } from "../base/readRange.ts"
import { checkTarget, firstKeyOf, refuseUnlessEmpty, restoreBase } from "../base/restoreBase.ts"
import type { BackupError } from "../common/BackupError.ts"
import { everything } from "../common/pages.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import type { KindData } from "../endpoint/clusterData.ts"
import { markRestored } from "../writer/takeover.ts"
import { newSource, type ReplayOptions, requireLog, resumedSource } from "./chooseSource.ts"
import { type Restored, restoredOf } from "./Restored.ts"
import { type FoundJournal, findJournal, type OpenJournal, openJournal, withPosition } from "./RestoreJournal.ts"
import { progressOfStep } from "./RestoreProgress.ts"
import { replayLog } from "./replayLog.ts"
import { baseOf, checkBaseOf, explainInBase, type Source, toBackupError, walkLog } from "./Source.ts"

const jobsDefault = 4

/** Each write checks the fence of the journal. */
const fenced = (endpoint: BackupEndpoint, { checkFence }: OpenJournal): BackupEndpoint => {
  const { data } = endpoint
  const withFence = (kind: KindData): KindData => ({
    ...kind,
    write: (items) => kind.writeIf?.(items, checkFence) ?? Effect.andThen(checkFence, kind.write(items))
  })
  return { ...endpoint, data: { ...data, kindsFor: (kinds) => data.kindsFor(kinds).map(withFence) } }
}

const writeBaseOnce = Effect.fnUntraced(function* (
  source: Source,
  base: Base,
  endpoint: BackupEndpoint,
  journal: OpenJournal,
  { jobs = jobsDefault, onProgress }: ReplayOptions
) {
  const { files, replay } = journal.current()
  if (replay !== undefined) return
  const all = base[0].manifest.files
  const positions = new Map(all.map(({ name }, position) => [name, position]))
  const { leftOut } = yield* restoreBase(base, endpoint, {
    jobs,
    progress: progressOfStep("base", onProgress),
    journal: {
      done: files.flatMap(([first, end]) => all.slice(first, end)),
      add: ({ items, name }) =>
        journal.change((so) => {
          const position = positions.get(name)!
          const otherKeys = so.otherKeys + (all[position]!.kind === "txn" ? 0 : items)
          return { ...so, files: withPosition(so.files, position), otherKeys }
        })
    }
  }).pipe(Effect.catchTag(["ArchiveError", "BackupError"], explainInBase(source, base)))
  yield* journal.change((so) => ({ ...so, replay: { next: source.base.firstLog, changes: 0, leftOut } }))
})

/** The log does not say whether a put has added a key, so the keys are counted at the end. */
const countKeys = Effect.fnUntraced(function* ({ data }: BackupEndpoint, txn: KindData) {
  const { chunks } = yield* readRange(txn, everything, yield* data.heldTimestamp(everything), undefined)
  const next = Effect.catchTag(chunks, "RangeDeleted", Effect.die)
  let count = 0
  for (let chunk = yield* next; chunk !== undefined; chunk = yield* next) count += chunk.count
  return count
}, Effect.scoped)

export interface SourceOptions extends ReplayOptions {
  readonly isAutomatic?: boolean
  /** No program can see the target until it is complete, so the log need not be read twice. */
  readonly isHidden?: boolean
}

/** The caller has made sure that the target is empty, or that `source` continues its unfinished restore. */
export const restoreSource = Effect.fnUntraced(function* (
  source: Source,
  target: BackupEndpoint,
  found: FoundJournal,
  options: SourceOptions
) {
  const { at, asked = at?.toString(), isAutomatic = false, isHidden = false, jobs = jobsDefault, onProgress } = options
  const { archive, timeline } = source
  const base = yield* baseOf(source)
  yield* checkTarget(base, target)
  const txnFiles = base[0].manifest.files.filter(({ kind }) => kind === "txn")
  // A user may have emptied the target after an interruption, and the finished parts are then gone.
  const progress = found.journal && (yield* firstKeyOf(target)) !== undefined ? found.journal : undefined
  if (progress?.replay === undefined) yield* checkBaseOf(source, base, onProgress)
  if (found.journal === undefined && !isHidden) {
    let hasChanges = false
    yield* walkLog(source, source.base.firstLog, { name: "check-log", onProgress }, ({ changes }) =>
      Effect.sync(() => {
        hasChanges ||= changes.length > 0
      })
    )
    if (hasChanges) yield* checkTarget(base, target, ["txn"])
  }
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
    from: archive.name,
    target: source.target
  })
  const endpoint = fenced(target, journal)
  yield* writeBaseOnce(source, base, endpoint, journal, options)
  const txn = endpoint.data.kindsFor(["txn"])[0]!
  const changes = yield* replayLog(source, txn, journal, { jobs, onProgress })
  const txnKeys = changes === 0 ? txnFiles.reduce((sum, { items }) => sum + items, 0) : yield* countKeys(endpoint, txn)
  const { asked: time, isAutomatic: isOnItsOwn } = journal.current()
  yield* markRestored(endpoint, timeline, {
    target: source.target,
    hasTime: time !== undefined,
    isAutomatic: isOnItsOwn
  })
  yield* journal.remove
  const { otherKeys, replay } = journal.current()
  return restoredOf(source, base, { keys: txnKeys + otherKeys, changes, leftOut: replay!.leftOut })
})

/** After an interruption, the same call continues the restore, to the same moment. */
export const restoreAt = Effect.fnUntraced(
  function* (archive: Archive, endpoint: BackupEndpoint, options: ReplayOptions = {}) {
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
  (restore): Effect.Effect<Restored, BackupError | KvError> => Effect.mapError(restore, toBackupError)
)
