/**
 * Starts a store whose scheduler does not answer. A store that has regions can serve them without the scheduler, but
 * cannot learn whether it was removed, or whether its directory is an older copy (register.ts). So the store first
 * waits some time for the scheduler. Then it runs without raising its mark, and makes these checks when the scheduler
 * answers. If a check fails, the store exits, and its next start takes the ordinary path.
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

/** True if the scheduler answers within `ms`. An error reply counts as an answer. */
export const answersWithin = (scheduler: SchedulerClientService, ms: number): Effect.Effect<boolean> =>
  Effect.map(Effect.timeoutOption(Effect.result(retryUnavailable(scheduler.isBootstrapped)), ms), Option.isSome)

/** The interval at which `untilSilent` pings the scheduler. A start that is faster than this sends no ping. */
const askAgainMs = 1_000

/** Returns when the scheduler has not answered for `ms`. The scheduler may fail at any step of a start. */
export const untilSilent = Effect.fnUntraced(function* (scheduler: SchedulerClientService, ms: number) {
  do yield* Effect.sleep(askAgainMs)
  while (yield* answersWithin(scheduler, ms))
})

/**
 * Reads the store's ident and region states. Returns undefined if the store cannot start without its scheduler: it has
 * no regions, an unfinished bootstrap, or another API version.
 */
export const readOwnRegions = (engine: EngineService, apiVersion: ApiVersion) =>
  readEngine(() => {
    const ident = readStoreIdent(engine.latest)
    if (ident?.apiVersion !== apiVersion || readPrepareBootstrap(engine.latest) !== undefined) return undefined
    const states = readAllRegionStates(engine.latest)
    return states.every(({ kind }) => kind === "Tombstone") ? undefined : { ident, states }
  })

/**
 * Prepares a start without the scheduler. Returns undefined if the scheduler answers within `afterMs`, or if the store
 * cannot start without it.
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
    // The scheduler's `forgottenBelow` is authoritative even if it is lower than the stored value, because a recovery
    // with an empty scheduler resets it.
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
