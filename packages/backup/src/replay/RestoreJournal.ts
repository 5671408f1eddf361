/**
 * The journal of every restore. It is the record "restore" of the target, so any machine can continue the
 * restore, and the record also marks the target as incomplete.
 *
 * The record "restorer" is a fence. Each attempt puts a random id there, and changes the journal or the data only while that id is
 * still there. This prevents the following:
 *
 * 1. The leader A of the schedulers restores a cluster, and is paused.
 * 2. The leader B finishes the restore, and clients write new values.
 * 3. A wakes up, and writes old values over them, or brings the journal back.
 *
 * A raw write has no condition, and A can be paused after its check. So a raw write names the fence, and the store checks
 * it too (storage's fencingRestores.ts). Where stores cannot, only the operator can know that A has ended.
 *
 * A late transaction of A conflicts with B's write of the same key. If B may not write that key, because it gives the
 * restore up or has another backup, B first waits until A's commit limit has passed (commitSpans.ts).
 */

import { KvError, restoreLeaseMs } from "@reefkv/client"
import { fenceSource, restoreFenceMs } from "@reefkv/wire"
import { Context, Effect, Option, Random, Schema, Semaphore } from "effect"
import { firstKeyOf, refuseUnlessEmpty } from "../base/restoreBase.ts"
import { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import type { RecordChanges } from "../endpoint/BackupRecords.ts"
import type { CommitSpan } from "../endpoint/clusterData.ts"
import { halfRestored, restoreMarkName } from "../endpoint/restoreMark.ts"
import { openCommitSpans } from "./commitSpans.ts"

/**
 * Returns the names of the restore's records. The fence's name begins with the journal's name, so that one prefix
 * listing reads both.
 */
const namesOf = (endpoint: BackupEndpoint) => {
  const journalName = restoreMarkName(endpoint)
  return { journalName, fenceName: `${journalName}r`, followsName: `${journalName}-follows` }
}

/**
 * The progress of a manual backup's restore in the format of earlier releases. They recognise such a restore by this
 * field, and count in it how many leading files are restored.
 */
const Manual = Schema.Struct({ sha256: Schema.String, files: Schema.Int, items: Schema.Int })

const Journal = Schema.Struct({
  /** The name of the archive, for messages. */
  from: Schema.String,
  manual: Schema.optionalKey(Manual),
  /** The id of the archive's log. It is empty for a manual backup. */
  log: Schema.String,
  base: Schema.BigIntFromString,
  target: Schema.BigIntFromString,
  /** The timestamp of the raw keys that are restored. If it is absent, the raw keys come from the base itself. */
  rawAt: Schema.optionalKey(Schema.BigIntFromString),
  /**
   * Where the log ended when the target timestamp was chosen. It is saved because the log may grow, and reporting its
   * later end would suggest that a later time was restored.
   */
  completeUntil: Schema.optionalKey(Schema.BigIntFromString),
  /**
   * The time as the user wrote it, if any. The text is saved to recognise a repeated command, because "10 minutes ago"
   * means a later moment each time.
   */
  asked: Schema.optionalKey(Schema.String),
  /** True if the stores refuse the raw writes of this attempt once it is replaced. */
  isFenced: Schema.optionalKey(Schema.Boolean),
  /** True if this attempt has raw keys, or has replaced one whose raw writes the stores may still accept. */
  hasRawKeys: Schema.optionalKey(Schema.Boolean),
  /** True if the restore was started by `restoreIfEmpty`. */
  isAutomatic: Schema.Boolean,
  /**
   * True if handover/followRestore.ts runs the restore. A separate record says this too, because `connect` may be
   * allowed to read only the names of records.
   */
  follows: Schema.optionalKey(Schema.Boolean),
  /** The commit timestamp of all keys, if the restore writes them with a bulk loader. */
  loadedAt: Schema.optional(Schema.BigIntFromString),
  /** Describes the damaged objects that the restore has bypassed. */
  avoided: Schema.optionalKey(Schema.Array(Schema.String)),
  /** The restored files of the base, as ranges `[first, end)` of their positions in the manifest. */
  files: Schema.Array(Schema.Tuple([Schema.Int, Schema.Int])),
  /**
   * The number of keys in the restored files that the log cannot change: all keys of a manual backup, and the
   * non-transactional keys of a continuous backup.
   */
  otherKeys: Schema.Int,
  /**
   * The position in the log, which is present once the base is restored. All log objects before `next` have been
   * applied, and all changes up to the timestamp `after`.
   */
  replay: Schema.optionalKey(
    Schema.Struct({
      next: Schema.Int,
      after: Schema.optionalKey(Schema.BigIntFromString),
      changes: Schema.Int,
      leftOut: Schema.Array(Schema.String)
    })
  )
})
export type Journal = typeof Journal.Type

const JournalText = Schema.fromJsonString(Journal)
const Mark = Journal.mapFields(({ from, isFenced, manual }) => ({ from, isFenced, manual }))
const decodeSource = Schema.decodeUnknownOption(Schema.fromJsonString(Mark))

export const manualJournal = (from: string, manual: typeof Manual.Type): Journal => ({
  from,
  manual,
  log: "",
  base: 0n,
  target: 0n,
  isAutomatic: false,
  files: manual.files === 0 ? [] : [[0, manual.files]],
  otherKeys: manual.items
})

export interface FoundJournal {
  /** The source of the target's unfinished restore, of any kind. Undefined if there is no unfinished restore. */
  readonly from: string | undefined
  /** The journal of that restore. Undefined if there is no such restore, or if this release cannot read its record. */
  readonly journal: Journal | undefined
  readonly fence: string
  readonly isFenced?: boolean | undefined
}

/** Reads the journal and the fence. */
export const findJournal = Effect.fnUntraced(function* (endpoint: BackupEndpoint) {
  const { fenceName, journalName } = namesOf(endpoint)
  const all = yield* endpoint.records.list(journalName)
  const textOf = (wanted: string) => all.find(({ name }) => name === wanted)?.text
  const text = textOf(journalName)
  const mark = Option.getOrUndefined(decodeSource(text))
  const journal = Option.getOrUndefined(Schema.decodeUnknownOption(JournalText)(text))
  const found: FoundJournal = {
    from: text && (mark?.from ?? "an unknown backup"),
    journal: journal ?? (mark?.manual && manualJournal(mark.from, mark.manual)),
    fence: textOf(fenceName) ?? "",
    isFenced: mark?.isFenced
  }
  return found
})

/** Adds a position to sorted ranges. Files finish almost in order, so the ranges stay few for a base of any size. */
export const withPosition = (ranges: Journal["files"], position: number): Journal["files"] => {
  const joined: Array<[number, number]> = []
  for (const [first, end] of [...ranges, [position, position + 1] as const].sort(([a], [b]) => a - b)) {
    const last = joined.at(-1)
    if (last !== undefined && first <= last[1]) last[1] = Math.max(last[1], end)
    else joined.push([first, end])
  }
  return joined
}

export interface OpenJournal {
  readonly current: () => Journal
  readonly change: (changed: (journal: Journal) => Journal) => Effect.Effect<void, KvError>
  /** Fails if another attempt has taken the restore over. */
  readonly checkFence: Effect.Effect<void, KvError>
  /** Changes other records of the target. If another attempt has taken the restore over, it fails and changes none. */
  readonly update: (changes: RecordChanges) => Effect.Effect<void, KvError>
  /** The `request_source` for raw writes, if the stores check it. */
  readonly source?: string | undefined
  readonly span: CommitSpan
  /** True once `checkFence` has found that another attempt has taken the restore over. */
  readonly isTakenOver: () => boolean
  readonly remove: Effect.Effect<void, KvError>
}

/** True if the operator has confirmed that the process of the target's unfinished restore has ended. */
export const PreviousEnded = Context.Reference<boolean>("@reefkv/backup/PreviousEnded", { defaultValue: () => false })

/**
 * Sets the fence together with the changes. Fails if another attempt has set the fence since `findJournal`. With
 * `hasRawKeys`, no raw write of an earlier attempt is proposed after this call.
 */
const takeFence = Effect.fnUntraced(function* (
  endpoint: BackupEndpoint,
  found: FoundJournal,
  hasRawKeys: boolean,
  changesOf: (isFenced: boolean) => RecordChanges
) {
  const { checksFence, isAlone, noun, records } = endpoint
  const mayBeOverwritten = hasRawKeys && found.from !== undefined && checksFence !== undefined
  const isFenced = checksFence === true
  const isUnsafe = mayBeOverwritten && !(found.isFenced && isFenced)
  if (isUnsafe && !(yield* PreviousEnded) && !(yield* isAlone ?? Effect.succeed(false))) {
    return yield* new BackupError({
      message: `the ${noun} has an unfinished restore from ${found.from}. If its process is only paused, it can overwrite raw keys later, because the stores do not check its writes. End that process, and run this again with --previous-ended, or in a program with previousEnded: true`
    })
  }
  const changes = changesOf(isFenced)
  const { fenceName } = namesOf(endpoint)
  const fence = { name: fenceName, text: `${yield* Random.nextInt}/${yield* Random.nextInt}` }
  let isTakenOver = false
  const checkFence = Effect.flatMap(records.get(fenceName), (text) => {
    if (text === fence.text) return Effect.void
    isTakenOver = true
    return new KvError({
      reason: "refused",
      message: `another restore into this ${noun} has taken over, so this one stops`
    })
  })
  const update = (more: RecordChanges) => Effect.andThen(records.update({ onlyIf: fence, ...more }), checkFence)
  yield* update({ ...changes, put: [fence, ...(changes.put ?? [])], onlyIf: { name: fenceName, text: found.fence } })
  if (mayBeOverwritten && found.isFenced) yield* Effect.sleep(restoreFenceMs * leaseMargin)
  const { recordNames, ...spans } = yield* openCommitSpans(endpoint, update)
  // Change the fence too, so that a delayed request of this attempt cannot recreate the journal.
  const end = (remove: ReadonlyArray<string>) =>
    Effect.andThen(
      Effect.suspend(() =>
        records.update({
          onlyIf: fence,
          remove: [...remove, ...recordNames()],
          put: [{ ...fence, text: `${fence.text} done` }]
        })
      ),
      Effect.flatMap(records.get(fenceName), (text) => (text === `${fence.text} done` ? Effect.void : checkFence))
    )
  const source = isFenced ? fenceSource(fenceName, fence.text) : undefined
  return { checkFence, isFenced, isTakenOver: () => isTakenOver, source, update, end, ...spans }
})

/** The margin is for requests that are on their way, and for clocks that run at different rates. */
const leaseMargin = 1.1

const isOfSameBackup = (one: Journal, other: Journal): boolean =>
  one.log === other.log && one.manual?.sha256 === other.manual?.sha256

/** True unless it is certain that the unfinished restore in `found`, which `next` replaces, writes no raw keys. */
const mayWriteRawKeys = ({ from, journal }: FoundJournal, next: Journal): boolean => {
  if (journal === undefined) return from !== undefined
  // A journal from before 0.14 lacks `hasRawKeys`, and a follower can get raw keys later. If `next` restores the same
  // backup, it has those raw keys itself.
  const isSameBackup = isOfSameBackup(journal, next)
  return (
    journal.hasRawKeys === true || (!isSameBackup && (journal.hasRawKeys === undefined || journal.follows === true))
  )
}

/**
 * Begins a restore, or takes over the unfinished restore in `found`. Fails if another attempt has set the fence since
 * `findJournal`. `isResumed` is true if the target may have keys of this restore.
 */
export const openJournal = Effect.fnUntraced(function* (
  endpoint: BackupEndpoint,
  found: FoundJournal,
  given: Journal,
  hasRawKeys: boolean,
  isResumed = found.from !== undefined
): Effect.fn.Return<OpenJournal, BackupError | KvError> {
  const replacesRawKeys = mayWriteRawKeys(found, given)
  const first: Journal = {
    ...given,
    loadedAt: endpoint.loader?.commitTs,
    // If this attempt is killed before the stores have noticed its fence, the next one must wait for that.
    hasRawKeys: hasRawKeys || (replacesRawKeys && found.isFenced === true)
  }
  const { followsName, journalName } = namesOf(endpoint)
  const recordOf = (journal: Journal) => ({ name: journalName, text: Schema.encodeSync(JournalText)(journal) })
  const follows = first.follows ? [{ name: followsName, text: "true" }] : []
  const changesOf = (isFenced: boolean): RecordChanges => ({
    put: [recordOf({ ...first, isFenced }), ...follows],
    remove: found.journal?.follows && !first.follows ? [followsName] : []
  })
  const isSameBackup = found.journal !== undefined && isOfSameBackup(found.journal, given)
  const replaced = isSameBackup || endpoint.loader !== undefined ? undefined : found.from
  const { awaitLateCommits, end, isFenced, update, ...fence } = yield* takeFence(
    endpoint,
    found,
    hasRawKeys || replacesRawKeys,
    replaced === undefined ? changesOf : () => ({})
  )
  if (replaced !== undefined) {
    // Leave the other backup's journal until its writes have ended, so that an attempt after a kill waits again.
    yield* awaitLateCommits
    if ((yield* firstKeyOf(endpoint)) !== undefined) return yield* halfRestored(endpoint, { from: replaced })
    yield* update(changesOf(isFenced))
  }
  const remove = end([journalName, ...follows.map(({ name }) => name)])
  const mayHaveLeases = endpoint.loader === undefined && (yield* endpoint.mayHaveLeases ?? Effect.succeed(false))
  if (mayHaveLeases && !(isResumed && (yield* firstKeyOf(endpoint)) !== undefined)) {
    // Wait until all programs know of the mark. One of them may write until then, and its write must not be replaced.
    yield* Effect.sleep(restoreLeaseMs * leaseMargin)
    if (!isResumed) yield* Effect.tapErrorTag(refuseUnlessEmpty(endpoint), "BackupError", () => remove)
  }
  let current: Journal = { ...first, isFenced }
  const mutex = Semaphore.makeUnsafe(1)
  return {
    current: () => current,
    change: (changed) =>
      mutex.withPermit(
        Effect.suspend(() => {
          current = changed(current)
          return update({ put: [recordOf(current)] })
        })
      ),
    ...fence,
    update,
    remove
  }
})

/** Takes over an unfinished restore to give it up. The mark stays, but without any progress that a restore could resume. */
export const openAbandoned = Effect.fnUntraced(function* (endpoint: BackupEndpoint, found: FoundJournal, from: string) {
  const { followsName, journalName } = namesOf(endpoint)
  const { awaitLateCommits, checkFence, end, source, span, update } = yield* takeFence(
    endpoint,
    found,
    true,
    (isFenced) => ({
      put: [{ name: journalName, text: JSON.stringify({ from, isFenced }) }]
    })
  )
  yield* awaitLateCommits
  return { checkFence, source, span, update, remove: end([journalName, followsName]) }
})
