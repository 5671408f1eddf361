/**
 * Builds one store from its parts, for a server, the embedded store and the simulator alike.
 *
 *   start: router ─▶ transport ─▶ store (learns its id, bootstraps or joins, loads its regions) ─▶ deadlock link ─▶ storage
 *
 * The scope closes them in reverse order. The caller provides the engines, the scheduler's client and `StoreEvents`, and
 * runs `store.prepareStop` first if the store has leaders to transfer.
 */
import {
  layerRouter,
  layerStore,
  Router,
  type RouterService,
  SchedulerClient,
  Store,
  type StoreConfig,
  StoreHandle,
  type StoreStartError,
  Transport,
  type TransportService
} from "@reefkv/core"
import { Engine, RaftLog } from "@reefkv/engine"
import type { ApiVersion, metapb } from "@reefkv/wire"
import { Clock, Context, Effect, Layer, type Scope } from "effect"
import type { DeadlockDetector } from "./command/LockWaits.ts"
import type { TransactionStepSink } from "./command/TransactionSteps.ts"
import type { OtherStores } from "./gc/OtherStores.ts"
import { makeStorage, type Storage } from "./Storage.ts"
import { defaultStorageConfig, type StorageClocks, type StorageConfig } from "./StorageConfig.ts"

/** The settings of storage that do not follow from those of the store. */
export type StorageSettings = Partial<Omit<StorageConfig, "apiVersion" | "keyMaxBytes" | "valueMaxBytes">>

export interface StoreParts<Links extends TransportService> {
  readonly config: StoreConfig
  /** Address, labels and version. The store sets the id. */
  readonly meta: metapb.Store
  readonly apiVersion: ApiVersion
  /** As in StoreOptions. */
  readonly aloneAfterMs?: number
  readonly storage?: StorageSettings | undefined
  /** Makes the way to the other stores. It runs before the store starts, because loaded peers send messages at once. */
  readonly transport: Effect.Effect<Links, never, Router | StoreHandle | SchedulerClient | Scope.Scope>
  /** Without it only deadlocks between transactions that wait on this store are found. */
  readonly deadlocks?: Effect.Effect<DeadlockDetector, never, Scope.Scope>
  /** For resolved timestamps and old locks. A store that is alone needs none. */
  readonly others?: OtherStores
  /** As in RunnerParts. */
  readonly timestampNow?: (() => bigint | undefined) | undefined
  /** As in RunnerParts. */
  readonly lastTimestamp?: (() => bigint) | undefined
  readonly steps?: TransactionStepSink
  /** Default: those of Effect's Clock. */
  readonly clocks?: StorageClocks
  /** Makes the time for TTLs, in Unix milliseconds. It runs when the store has its id, so it may write to the engine. */
  readonly time?: Effect.Effect<() => number, never, Scope.Scope>
  /** Returns the router that all other parts use, for a caller that observes requests. */
  readonly wrapRouter?: (router: RouterService, handle: StoreHandle["Service"]) => RouterService
}

export interface AssembledStore<Links extends TransportService> {
  readonly router: RouterService
  readonly transport: Links
  readonly store: Store["Service"]
  readonly storage: Storage
  readonly clocks: StorageClocks
}

export const assembleStore = Effect.fnUntraced(function* <Links extends TransportService>(
  parts: StoreParts<Links>
): Effect.fn.Return<AssembledStore<Links>, StoreStartError, Engine | RaftLog | SchedulerClient | Scope.Scope> {
  const { apiVersion, config } = parts
  const plain = yield* Layer.build(layerRouter(config))
  const own = Context.get(plain, Router)
  const router = parts.wrapRouter?.(own, Context.get(plain, StoreHandle)) ?? own
  const routing = Context.add(plain, Router, router)
  const transport = yield* Effect.provideContext(parts.transport, routing)
  const started = yield* Layer.build(
    layerStore({ store: parts.meta, apiVersion, aloneAfterMs: parts.aloneAfterMs })
  ).pipe(Effect.provideContext(Context.add(routing, Transport, transport)))
  const clocks = parts.clocks ?? clocksOf(yield* Clock.Clock, parts.time && (yield* parts.time))
  const { keyMaxBytes, valueMaxBytes } = config
  const storage = yield* makeStorage({
    config: { ...defaultStorageConfig, ...parts.storage, apiVersion, keyMaxBytes, valueMaxBytes },
    clocks,
    router,
    timestampNow: parts.timestampNow,
    lastTimestamp: parts.lastTimestamp,
    engine: yield* Engine,
    raftLog: yield* RaftLog,
    scheduler: yield* SchedulerClient,
    ...(parts.deadlocks && { deadlocks: yield* parts.deadlocks }),
    ...(parts.others && { others: parts.others }),
    ...(parts.steps && { steps: parts.steps })
  })
  return { router, transport, store: Context.get(started, Store), storage, clocks }
})

const clocksOf = (clock: Clock.Clock, nowMs = () => clock.currentTimeMillisUnsafe()): StorageClocks => ({
  nowSeconds: () => Math.floor(nowMs() / 1000),
  monotonicMs: () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
})
