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
 */
import { KvError } from "@reefkv/client"
import { isUnimplemented } from "@reefkv/client/internal"
import { Effect, Option, Random, Schema, Semaphore } from "effect"
import { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import type { RecordChanges } from "../endpoint/BackupRecords.ts"
import { restoreMarkName } from "../endpoint/restoreMark.ts"

/** The name of the fence begins with that of the journal, so that one request reads both. */
const namesOf = (endpoint: BackupEndpoint) => {
  const journalName = restoreMarkName(endpoint)
  return { journalName, fenceName: `${journalName}r`, followsName: `${journalName}-follows` }
}

/** Earlier releases recognise a manual backup by this field, and count its first restored files in it. */
const Manual = Schema.Struct({ sha256: Schema.String, files: Schema.Int, items: Schema.Int })

const Journal = Schema.Struct({
  /** The name of the archive, for messages. */
  from: Schema.String,
  manual: Schema.optionalKey(Manual),
  /** The id of the archive's log. It is empty for a manual backup. */
  log: Schema.String,
  base: Schema.BigIntFromString,
  target: Schema.BigIntFromString,
  /** The timestamp of the raw keys. If it is absent, they are those of the base. */
  rawAt: Schema.optionalKey(Schema.BigIntFromString),
  /** Where the log ended when the target was chosen. A later end must not suggest that a later time was restored. */
  completeUntil: Schema.optionalKey(Schema.BigIntFromString),
  /** The time as the user gave it, if any. "10 minutes ago" means a later moment when the command is repeated. */
  asked: Schema.optionalKey(Schema.String),
  /** The restore was started by `restoreIfEmpty`. */
  isAutomatic: Schema.Boolean,
  /** handover/followRestore.ts runs the restore. `connect` may read only the names of records, so a record of its own says this too. */
  follows: Schema.optionalKey(Schema.Boolean),
  /** The commit timestamp of all keys, if a loader has written all of them. */
  loadedAt: Schema.optional(Schema.BigIntFromString),
  /** The damage that the restore has gone around. */
  avoided: Schema.optionalKey(Schema.Array(Schema.String)),
  /** The restored files of the base, as ranges `[first, end)` of their positions in the manifest. */
  files: Schema.Array(Schema.Tuple([Schema.Int, Schema.Int])),
  /** The keys of those files that no log changes: all of a manual backup, and otherwise those that are not transactional. */
  otherKeys: Schema.Int,
  /** It is present when the base is complete. All objects of the log before `next` are applied, and all changes up to `after`. */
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
const decodeSource = Schema.decodeUnknownOption(
  Schema.fromJsonString(Schema.Struct({ from: Schema.String, manual: Schema.optionalKey(Manual) }))
)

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
  /** The source of an unfinished restore of any kind. It is undefined if there is none. */
  readonly from: string | undefined
  /** It is undefined also if the unfinished restore has a record that this release cannot read. */
  readonly journal: Journal | undefined
  readonly fence: string
}

/** Returns undefined if the target keeps no records, as earlier releases. */
export const findJournalIfKept = Effect.fnUntraced(function* (endpoint: BackupEndpoint) {
  const { fenceName, journalName } = namesOf(endpoint)
  const all = yield* Effect.catchIf(endpoint.records.list(journalName), isUnimplemented, () => Effect.undefined)
  if (all === undefined) return undefined
  const textOf = (wanted: string) => all.find(({ name }) => name === wanted)?.text
  const text = textOf(journalName)
  const mark = Option.getOrUndefined(decodeSource(text))
  const journal = Option.getOrUndefined(Schema.decodeUnknownOption(JournalText)(text))
  const found: FoundJournal = {
    from: text && (mark?.from ?? "an unknown backup"),
    journal: journal ?? (mark?.manual && manualJournal(mark.from, mark.manual)),
    fence: textOf(fenceName) ?? ""
  }
  return found
})

export const findJournal = Effect.fnUntraced(function* (endpoint: BackupEndpoint) {
  const message = `this ${endpoint.noun} cannot record the progress of a restore from a continuous backup, because an earlier release of ReefKV runs it. Upgrade it, or restore into a directory, back that up, and restore that backup`
  return (yield* findJournalIfKept(endpoint)) ?? (yield* new BackupError({ message }))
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
  /** True once `checkFence` has failed for that reason. */
  readonly isTakenOver: () => boolean
  readonly remove: Effect.Effect<void, KvError>
}

/** Begins a restore, or takes over the one that was found. It fails if another attempt has done so since `findJournal`. */
export const openJournal = Effect.fnUntraced(function* (
  endpoint: BackupEndpoint,
  found: FoundJournal,
  given: Journal
): Effect.fn.Return<OpenJournal, KvError> {
  const { loader, noun, records } = endpoint
  const first: Journal = { ...given, loadedAt: loader?.commitTs }
  const { fenceName, followsName, journalName } = namesOf(endpoint)
  const fence = { name: fenceName, text: `${yield* Random.nextInt}/${yield* Random.nextInt}` }
  const recordOf = (journal: Journal) => ({ name: journalName, text: Schema.encodeSync(JournalText)(journal) })
  let isTakenOver = false
  const checkFence = Effect.flatMap(records.get(fenceName), (text) => {
    if (text === fence.text) return Effect.void
    isTakenOver = true
    return new KvError({
      reason: "refused",
      message: `another restore into this ${noun} has taken over, so this one stops`
    })
  })
  const update = (changes: RecordChanges) => Effect.andThen(records.update({ onlyIf: fence, ...changes }), checkFence)
  const follows = first.follows ? [{ name: followsName, text: "true" }] : []
  const remove = found.journal?.follows && !first.follows ? [followsName] : []
  yield* update({ put: [fence, recordOf(first), ...follows], remove, onlyIf: { name: fenceName, text: found.fence } })
  let current = first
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
    checkFence,
    isTakenOver: () => isTakenOver,
    // The fence changes too, so that a delayed request of this attempt cannot bring the journal back.
    remove: Effect.andThen(
      records.update({
        onlyIf: fence,
        remove: [journalName, ...follows.map(({ name }) => name)],
        put: [{ ...fence, text: `${fence.text} done` }]
      }),
      Effect.flatMap(records.get(fenceName), (text) => (text === `${fence.text} done` ? Effect.void : checkFence))
    )
  }
})

/** For a target that keeps no records. The caller saves the progress in a file. */
export const journalInMemory = (first: Journal): OpenJournal => {
  let current = first
  const change: OpenJournal["change"] = (changed) =>
    Effect.sync(() => {
      current = changed(current)
    })
  return { current: () => current, change, checkFence: Effect.void, isTakenOver: () => false, remove: Effect.void }
}
