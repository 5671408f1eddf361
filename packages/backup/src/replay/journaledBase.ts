/** The steps that the restores of a manual and of a continuous backup share. A manual backup is a base without a log. */
import { Effect } from "effect"
import type { Base } from "../base/readBase.ts"
import { firstKeyOf, type RestoreJournal, restoreBase } from "../base/restoreBase.ts"
import type { BackupEndpoint, ShownProgress } from "../endpoint/BackupEndpoint.ts"
import type { KindData } from "../endpoint/clusterData.ts"
import { sharedCheck } from "../endpoint/smallTransactions.ts"
import { type Journal, type OpenJournal, withPosition } from "./RestoreJournal.ts"

/** Each write checks the fence of the journal. A loader needs none, because it holds the lock of its directory. */
export const fenced = (endpoint: BackupEndpoint, journal: OpenJournal): BackupEndpoint => {
  const { data, loader } = endpoint
  if (loader !== undefined) return endpoint
  const checkFence = sharedCheck(journal.checkFence)
  const withFence = (kind: KindData): KindData => ({
    ...kind,
    write: (items) => kind.writeIf?.(items, checkFence) ?? Effect.andThen(checkFence, kind.write(items))
  })
  return { ...endpoint, data: { ...data, kindsFor: (kinds) => data.kindsFor(kinds).map(withFence) } }
}

/** A user may have emptied the target after an interruption, and the finished parts are then gone. */
export const stillValid = Effect.fnUntraced(function* (target: BackupEndpoint, journal: Journal | undefined) {
  return journal && (target.loader !== undefined || (yield* firstKeyOf(target)) !== undefined) ? journal : undefined
})

interface Options {
  readonly jobs: number
  readonly progress: ShownProgress
  readonly onPart?: RestoreJournal["add"] | undefined
}

/** Writes the files that the journal does not have yet. Returns what was left out. */
export const restoreRestOfBase = Effect.fnUntraced(function* (
  base: Base,
  endpoint: BackupEndpoint,
  journal: OpenJournal,
  { jobs, onPart, progress }: Options
) {
  const { files, manual } = journal.current()
  // The engine may have keys of a base that has turned out to be damaged.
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
