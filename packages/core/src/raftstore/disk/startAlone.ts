/**
 * The start of a store whose scheduler does not answer. A store that has regions has all it needs to serve them, but cannot learn
 * whether it was removed, or whether its directory is an older copy (register.ts). So it first waits for the scheduler for some
 * time. Then it runs, leaves its mark as it is, and is checked when the scheduler answers. If the check fails, the store ends,
 * and its next start is an ordinary one.
 */
import { EngineError, type EngineService, type RaftLogService } from "@reefkv/engine"
import { type ApiVersion, isMarkBehind, metapb } from "@reefkv/wire"
import { Effect, Option } from "effect"
import type { SchedulerClientService } from "../contract/SchedulerClient.ts"
import { retryPauses, retryUnavailable } from "./bootstrap.ts"
import { readStoredRun } from "./mark.ts"
import { readEngine } from "./readEngine.ts"
import { readAllRegionStates, readPrepareBootstrap, readStoreIdent, type StoreIdent } from "./records.ts"
import { highestIdOf, knownRun, type Registration } from "./register.ts"

/** An error of the scheduler is an answer too. */
export const answersWithin = (scheduler: SchedulerClientService, ms: number): Effect.Effect<boolean> =>
  Effect.map(Effect.timeoutOption(Effect.result(retryUnavailable(scheduler.isBootstrapped)), ms), Option.isSome)

/** A start that takes less time than this sends no extra request to the scheduler. */
const askAgainMs = 1_000

/** Returns when the scheduler has not answered for `ms`. The scheduler may fail at any step of a start. */
export const untilSilent = Effect.fnUntraced(function* (scheduler: SchedulerClientService, ms: number) {
  do yield* Effect.sleep(askAgainMs)
  while (yield* answersWithin(scheduler, ms))
})

/** Undefined if the store cannot start alone: it has no regions, or will be refused. */
export const readOwnRegions = (engine: EngineService, apiVersion: ApiVersion) =>
  readEngine(() => {
    const ident = readStoreIdent(engine.latest)
    if (ident?.apiVersion !== apiVersion || readPrepareBootstrap(engine.latest) !== undefined) return undefined
    const states = readAllRegionStates(engine.latest)
    return states.every(({ kind }) => kind === "Tombstone") ? undefined : { ident, states }
  })

/**
 * Undefined if the store must start with its scheduler, because the scheduler answers or the store cannot start alone.
 */
export const startAlone = Effect.fnUntraced(function* (
  engine: EngineService,
  raftLog: RaftLogService,
  scheduler: SchedulerClientService,
  { afterMs, apiVersion }: { readonly afterMs: number; readonly apiVersion: ApiVersion }
): Effect.fn.Return<{ readonly ident: StoreIdent; readonly run: metapb.StoreRun } | undefined, EngineError> {
  const known = yield* readEngine(() => readStoreIdent(engine.latest))
  if (known?.apiVersion !== apiVersion || (yield* answersWithin(scheduler, afterMs))) return undefined
  const own = yield* readOwnRegions(engine, apiVersion)
  if (own === undefined) return undefined
  const { ident, states } = own
  const stored = yield* readEngine(() => readStoredRun(raftLog))
  const highestId = Math.max(ident.storeId, stored.forgottenBelow, highestIdOf(states.map(({ region }) => region)))
  scheduler.belongTo?.(ident.clusterId)
  yield* Effect.logWarning(
    `store ${ident.storeId} starts without its scheduler: it serves its regions, and registers when the scheduler answers`
  )
  return { ident, run: metapb.StoreRun.create({ ...stored, highestId }) }
})

/** Waits for the scheduler of the store's cluster, and registers. Fails if the store must end. */
export const registerLate = (
  scheduler: SchedulerClientService,
  self: metapb.Store,
  run: metapb.StoreRun
): Effect.Effect<Registration, EngineError> =>
  Effect.gen(function* () {
    const known = yield* knownRun(scheduler, self.id)
    if (known !== undefined && isMarkBehind(run, known)) {
      return yield* mustEnd(self, "its data directory is an older copy: start it again, and its replicas are replaced")
    }
    // The scheduler's bound applies even if it is lower, because a recovery with an empty scheduler removes the bound.
    if ((known?.forgottenBelow ?? 0) !== run.forgottenBelow) {
      return yield* mustEnd(self, "it has halted other replicas than the scheduler demands: start it again")
    }
    yield* scheduler.putStore({ ...self, run })
    return { run, isWitnessed: (yield* knownRun(scheduler, self.id)) !== undefined }
  }).pipe(
    // Like a registered store, this store keeps running if the scheduler belongs to another cluster.
    Effect.retry({
      while: (error) => error._tag === "SchedulerError" && error.reason !== "refused",
      schedule: retryPauses
    }),
    Effect.mapError((error) => (error._tag === "EngineError" ? error : mustEnd(self, error.message)))
  )

const mustEnd = ({ id }: metapb.Store, why: string): EngineError =>
  new EngineError({
    reason: "other-store",
    message: `store ${id} started without its scheduler, which now refuses it: ${why}`
  })
