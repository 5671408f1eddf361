/** Runs a restore into a hidden staging database, and publishes it as the new directory only when it is complete. */
import { makeEmbeddedClient } from "@reefkv/embedded"
import { openLoader, type Stage } from "@reefkv/embedded/tools"
import { Effect, Result } from "effect"
import { firstKeyOf } from "../base/restoreBase.ts"
import { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { embeddedEndpoint } from "../endpoint/embeddedEndpoint.ts"
import { loaderEndpoint } from "../endpoint/loaderEndpoint.ts"
import { type FoundJournal, findJournal } from "./RestoreJournal.ts"

export interface StagedRestore<Plan, A, E> {
  readonly begin: Effect.Effect<Plan, BackupError>
  /**
   * Plans the continuation of an unfinished restore in the staging database. Fails if that is a different restore. Its
   * data is then discarded, which is safe because no program has seen it.
   */
  readonly resume: (target: BackupEndpoint, found: FoundJournal) => Effect.Effect<Plan, BackupError>
  readonly run: (plan: Plan, target: BackupEndpoint, found: FoundJournal) => Effect.Effect<A, E>
  /**
   * Called after a bulk load with the persisted timestamp limit of the closed database. If a store later starts with
   * the same limit, nothing was committed in between.
   */
  readonly onLoaded?: ((limitMs: number) => void) | undefined
}

const openStore = Effect.fnUntraced(function* (directory: string) {
  const clients = yield* makeEmbeddedClient({ directory })
  return yield* embeddedEndpoint(clients, clients.embedded)
})

/**
 * Checks whether the staging database is new, or has a restore that can be resumed. Opening it also creates it, or
 * recovers it after a crash.
 */
const inspect = Effect.fnUntraced(function* <Plan>(path: string, resume: StagedRestore<Plan, never, never>["resume"]) {
  const endpoint = yield* openStore(path)
  const found = yield* findJournal(endpoint)
  if (found.from === undefined) return { isNew: found.fence === "" && (yield* firstKeyOf(endpoint)) === undefined }
  const plan = Result.getOrUndefined(yield* Effect.result(resume(endpoint, found)))
  return { isNew: false, resumed: plan === undefined ? undefined : { plan, loadedAt: found.journal?.loadedAt } }
}, Effect.scoped)

export const finishedFirst = (directory: string): BackupError =>
  new BackupError({
    message: `another restore into ${directory} has finished first. To restore again, choose a new directory`
  })

export const inStage = Effect.fnUntraced(function* <Plan, A, E>(
  stage: Stage,
  { begin, onLoaded, resume, run }: StagedRestore<Plan, A, E>
) {
  const { isNew, resumed } = yield* inspect(stage.path, resume)
  // Make the plan before clearing the staging database, so that a wrong time does not destroy the work of an earlier
  // attempt.
  const plan = resumed?.plan ?? (yield* begin)
  if (resumed === undefined && !isNew) yield* Effect.andThen(stage.clear, Effect.scoped(openStore(stage.path)))
  // Do not use the bulk loader to resume a restore that an earlier release began with transactions. The loader would
  // not replace their versions and locks.
  const hasTransactions = resumed !== undefined && resumed.loadedAt === undefined
  const { loader, restored } = yield* Effect.gen(function* () {
    const loader = hasTransactions ? undefined : yield* openLoader(stage.path, resumed?.loadedAt)
    const target = loader === undefined ? yield* openStore(stage.path) : loaderEndpoint(loader)
    return { loader, restored: yield* run(plan, target, yield* findJournal(target)) }
  }).pipe(Effect.scoped)
  yield* stage.publish
  if (loader !== undefined) onLoaded?.(loader.limitMs())
  return restored
})
