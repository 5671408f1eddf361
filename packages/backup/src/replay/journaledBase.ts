/** The steps that the restores of a manual and of a continuous backup share. A manual backup is a base without a log. */

import { Effect } from "effect"
import type { Base } from "../base/readBase.ts"
import { firstKeyOf, type RestoreJournal, restoreBase } from "../base/restoreBase.ts"
import type { DataKind } from "../common/Kind.ts"
import type { BackupEndpoint, ShownProgress } from "../endpoint/BackupEndpoint.ts"
import type { KindData } from "../endpoint/clusterData.ts"
import { sharedCheck } from "../endpoint/smallTransactions.ts"
import { type Journal, type OpenJournal, withPosition } from "./RestoreJournal.ts"

export const withFence = <K extends DataKind>(
  kind: KindData<K>,
  { checkFence, source, span }: Pick<OpenJournal, "checkFence" | "source" | "span">
): KindData<K> => ({
  ...kind,
  write: (items) =>
    kind.writeIf?.(items, checkFence, span) ??
    // Check again after a refusal by a store, so that the restore learns that it was taken over.
    Effect.tapError(Effect.andThen(checkFence, kind.write(items, undefined, source)), (error) =>
      error.reason === "refused" ? checkFence : Effect.void
    )
})

/** Wraps the endpoint so that its records change only while the journal's fence is in place. */
export const withFencedRecords = (
  endpoint: BackupEndpoint,
  { update }: Pick<OpenJournal, "update">
): BackupEndpoint => ({
  ...endpoint,
  records: {
    ...endpoint.records,
    update,
    set: (name, text) => update(text === undefined ? { remove: [name] } : { put: [{ name, text }] })
  }
})

/**
 * Wraps the endpoint so that each write checks the journal's fence first. A bulk loader needs no such check, because it
 * holds the lock of its directory.
 */
export const fenced = (endpoint: BackupEndpoint, journal: OpenJournal): BackupEndpoint => {
  const { data, etcd, loader } = endpoint
  if (loader !== undefined) return endpoint
  const fence = { ...journal, checkFence: sharedCheck(journal.checkFence) }
  const kindsFor: typeof data.kindsFor = (kinds) => data.kindsFor(kinds).map((kind) => withFence(kind, fence))
  return {
    ...endpoint,
    ...(etcd && { etcd: withFence(etcd, fence) }),
    data: { ...data, kindsFor, families: data.families.map((kind) => withFence(kind, fence)) }
  }
}

/**
 * Returns the journal, unless the target is empty. A user may have emptied the target after an interruption, and the
 * parts that the journal lists as finished are then gone.
 */
export const stillValid = Effect.fnUntraced(function* (target: BackupEndpoint, journal: Journal | undefined) {
  return journal && (target.loader !== undefined || (yield* firstKeyOf(target)) !== undefined) ? journal : undefined
})

interface Options {
  readonly jobs: number
  readonly progress: ShownProgress
  readonly onPart?: RestoreJournal["add"] | undefined
}

/**
 * Restores the files that the journal does not list as finished. Returns the descriptions of the data that was left
 * out.
 */
export const restoreRestOfBase = Effect.fnUntraced(function* (
  base: Base,
  endpoint: BackupEndpoint,
  journal: OpenJournal,
  { jobs, onPart, progress }: Options
) {
  const { files, manual } = journal.current()
  // Clear the engine before the first file, because it may hold keys of another base that turned out to be damaged.
  if (endpoint.loader !== undefined && files.length === 0) yield* endpoint.loader.clear
  const all = base[0].manifest.files
  const positions = new Map(all.map(({ name }, position) => [name, position]))
  const add: RestoreJournal["add"] = Effect.fnUntraced(function* (part) {
    if (manual !== undefined && endpoint.loader !== undefined) yield* endpoint.loader.compare
    const position = positions.get(part.name)!
    const counted = manual === undefined && all[position]!.kind === "txn" ? 0 : part.items
    yield* journal.change((so) => ({
      ...so,
      files: withPosition(so.files, position),
      otherKeys: so.otherKeys + counted
    }))
    if (onPart !== undefined) yield* onPart(part)
  })
  const done = files.flatMap(([first, end]) => all.slice(first, end))
  return (yield* restoreBase(base, endpoint, { jobs, progress, journal: { done, add } })).leftOut
})
