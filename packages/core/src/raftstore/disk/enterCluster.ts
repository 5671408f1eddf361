/**
 * The steps of a store's start that need its scheduler: bootstrap.ts, then register.ts. If the scheduler stops
 * answering before or during them, a store with regions starts alone (startAlone.ts). Each step may be interrupted, as
 * by a crash.
 */
import type { EngineService, RaftLogService } from "@reefkv/engine"
import { type ApiVersion, metapb } from "@reefkv/wire"
import { Effect } from "effect"
import type { SchedulerClientService } from "../contract/SchedulerClient.ts"
import { bootstrap, identify } from "./bootstrap.ts"
import { isDualStore } from "./dataFamilies.ts"
import { readEngine } from "./readEngine.ts"
import type { StoreIdent } from "./records.ts"
import { register } from "./register.ts"
import { readOwnRegions, startAlone, untilSilent } from "./startAlone.ts"

interface EnterOptions {
  /** The store's id is not set yet. */
  readonly store: metapb.Store
  readonly apiVersion: ApiVersion
  /** How long to wait for the scheduler before the store starts without it. If undefined, the store waits forever. */
  readonly aloneAfterMs: number | undefined
  readonly newProcess: () => Pick<metapb.StoreRun, "id" | "heartbeatIntervalMs" | "abilities">
}

export const enterCluster = Effect.fnUntraced(function* (
  engine: EngineService,
  raftLog: RaftLogService,
  scheduler: SchedulerClientService,
  { aloneAfterMs, apiVersion, newProcess, store }: EnterOptions
) {
  const identified = ({ clusterId, storeId }: StoreIdent) =>
    // Fill the cache of `isDualStore` here, where a failed read of the ident can be handled.
    Effect.as(
      readEngine(() => isDualStore(engine)),
      { clusterId, self: metapb.Store.create({ ...store, id: storeId, apiVersion }) }
    )
  let isOlderCopy = false
  const withScheduler = Effect.gen(function* () {
    const own = yield* identified(yield* identify(engine, scheduler, apiVersion))
    const bootstrapped = yield* bootstrap(engine, raftLog, scheduler, own.self)
    const registration = yield* register(engine, raftLog, scheduler, own.self, newProcess(), () => {
      isOlderCopy = true
    })
    return { ...own, bootstrapped, registration, isAlone: false }
  })
  if (aloneAfterMs === undefined) return yield* withScheduler

  const untilAlone = Effect.gen(function* () {
    yield* untilSilent(scheduler, aloneAfterMs)
    // If the directory is an older copy, keep waiting: its peers must not run before the scheduler knows which of them
    // are halted.
    const mustWait = (yield* readOwnRegions(engine, apiVersion)) === undefined || isOlderCopy
    return mustWait ? yield* Effect.never : undefined
  })
  for (let afterMs = aloneAfterMs; ; afterMs = 0) {
    const alone = yield* startAlone(engine, raftLog, scheduler, { afterMs, apiVersion })
    if (alone !== undefined) {
      const registration = { run: { ...alone.run, ...newProcess() }, isWitnessed: false }
      return { ...(yield* identified(alone.ident)), bootstrapped: undefined, registration, isAlone: true }
    }
    const entered = yield* Effect.raceFirst(withScheduler, untilAlone)
    if (entered !== undefined) return entered
  }
})
