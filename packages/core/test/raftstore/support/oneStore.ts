/**
 * One store on a memory disk, put together as an app would, with the real scheduler in process and no other store: for
 * tests that need no cluster (clusters run in tests/sim). Its region has one voter, so it leads and commits alone. Time
 * is the test clock's, which `until` moves.
 */
import { Engine, type EngineError, type EngineService, RaftLog, type RaftLogService } from "@reefkv/engine"
import { type MemoryDisk, makeMemoryEngine, makeMemoryRaftLog } from "@reefkv/engine-memory"
import { makeLocalClient, makeScheduler } from "@reefkv/scheduler"
import { metapb, type raft_serverpb } from "@reefkv/wire"
import { Clock, Context, Effect, Exit, Fiber, Layer, Random, Scope } from "effect"
import { TestClock } from "effect/testing"
import type { RegionError } from "../../../src/raftstore/contract/RegionError.ts"
import {
  type AdminDone,
  type AdminRequest,
  type RequestHeader,
  Router,
  type RouterService,
  type WriteCommand
} from "../../../src/raftstore/contract/Router.ts"
import { SchedulerClient, type SchedulerClientService } from "../../../src/raftstore/contract/SchedulerClient.ts"
import { defaultStoreConfig, type StoreConfig } from "../../../src/raftstore/contract/StoreConfig.ts"
import { type StoreEvent, StoreEvents } from "../../../src/raftstore/contract/StoreEvent.ts"
import { Transport, type TransportService } from "../../../src/raftstore/contract/Transport.ts"
import { layerRouter, StoreHandle } from "../../../src/raftstore/loop/routerLive.ts"
import { layerStore, Store } from "../../../src/raftstore/loop/Store.ts"
import type { StoreState } from "../../../src/raftstore/state/StoreState.ts"
import { bytes } from "./values.ts"

/** Ten times faster than the defaults. */
const fast: StoreConfig = {
  ...defaultStoreConfig,
  raftTickMs: 10,
  heartbeatTicks: 2,
  electionTicks: 10,
  leaseMs: 80,
  splitCheckIntervalMs: 50,
  regionHeartbeatIntervalMs: 100,
  storeHeartbeatIntervalMs: 200,
  hibernateAfterTicks: 0
}

export interface OneStoreOptions {
  readonly config?: Partial<StoreConfig>
  /** For a store that starts more than once: its disk, and the cluster's scheduler. */
  readonly disk?: MemoryDisk
  readonly cluster?: SchedulerClientService
  /** Two processes of one store differ in their seed, and may differ in their address. */
  readonly seed?: number
  readonly address?: string
  readonly acceptedLoss?: string
  /** Called synchronously for each event. */
  readonly onEvent?: (event: StoreEvent, engine: EngineService) => void
  /** Replace parts of the services, so that they fail, wait, or are watched. */
  readonly engine?: (engine: EngineService) => EngineService
  readonly raftLog?: (raftLog: RaftLogService) => RaftLogService
  readonly scheduler?: (client: SchedulerClientService) => SchedulerClientService
  /** For threeStores.ts. Without it, messages to other stores end in `sent`. */
  readonly transport?: TransportService
}
export interface OneStore {
  readonly router: RouterService
  readonly engine: EngineService
  readonly raftLog: RaftLogService
  readonly storeId: number
  readonly state: StoreState
  readonly events: ReadonlyArray<StoreEvent>
  /** Raft messages for other stores, which never arrive. */
  readonly sent: ReadonlyArray<raft_serverpb.RaftMessage>
  /** Completes when the store's loop ends. Fails if a disk error ended the loop. */
  readonly stopped: Effect.Effect<void, EngineError>
  /** Ends when all accepted requests are answered; `stop` follows, as in a process that gets SIGTERM. */
  readonly prepareStop: Effect.Effect<void>
  /** Closes the store. */
  readonly stop: Effect.Effect<void>
  /** Moves the clock, one tick at a time, until the condition holds; fails after `boundMs`. */
  until(what: string, holds: () => boolean, boundMs?: number): Effect.Effect<void>
  forMs(ms: number): Effect.Effect<void>
  /** The time on the clock that deadlines use. */
  nowMs(): number
  /** The region that holds the key, as it is now. */
  region(key: string): metapb.Region
  /** Requests to the region of `key`; `header` replaces parts of the header that a caller with the newest region sends. */
  write(key: string, value?: string, header?: Partial<RequestHeader>): Effect.Effect<string>
  admin(
    key: string,
    command: AdminRequest["command"],
    header?: Partial<RequestHeader>
  ): Effect.Effect<AdminDone | RegionError>
}

/** Advances the clock until the request is answered. */
export const answerOf = <A>(request: Effect.Effect<A>): Effect.Effect<A> =>
  Effect.gen(function* () {
    const waiting = yield* Effect.forkChild(request, { startImmediately: true })
    yield* until("an answer", () => waiting.pollUnsafe() !== undefined, 20_000)
    return yield* Fiber.join(waiting)
  })
export const put = (key: string, value = "v"): WriteCommand => ({
  type: "put",
  cf: "default",
  key: bytes(key),
  value: bytes(value)
})

const until = (what: string, holds: () => boolean, boundMs = 5_000): Effect.Effect<void> =>
  Effect.gen(function* () {
    for (let ms = 0; !holds(); ms += fast.raftTickMs) {
      if (ms >= boundMs) throw new Error(`not within ${boundMs} ms: ${what}`)
      yield* TestClock.adjust(fast.raftTickMs)
    }
  })

/** A scheduler on a disk of its own, and a client of it. */
export const localSchedulerWith = (options: Parameters<typeof makeScheduler>[0]) =>
  Effect.gen(function* () {
    const scheduler = yield* makeScheduler(options).pipe(Effect.provideService(Engine, makeMemoryEngine()))
    return yield* makeLocalClient(scheduler)
  }).pipe(Effect.orDie)
export const localScheduler = localSchedulerWith({})

/** Starts the store; it leads its region when this returns. */
export const startOneStore = Effect.fnUntraced(function* (
  options: OneStoreOptions = {}
): Effect.fn.Return<OneStore, never, Scope.Scope> {
  const clock = yield* Clock.Clock
  const client = options.cluster ?? (yield* localScheduler)
  const config = { ...fast, ...options.config }
  const events: Array<StoreEvent> = []
  const emit = (event: StoreEvent): void => {
    events.push(event)
    options.onEvent?.(event, engine)
  }
  const sent: Array<raft_serverpb.RaftMessage> = []
  const memory = options.disk === undefined ? {} : { disk: options.disk }
  const engine = options.engine?.(makeMemoryEngine(memory)) ?? makeMemoryEngine(memory)
  const raftLog = options.raftLog?.(makeMemoryRaftLog(memory)) ?? makeMemoryRaftLog(memory)
  const services = Layer.mergeAll(
    Layer.succeed(Engine, engine),
    Layer.succeed(RaftLog, raftLog),
    Layer.succeed(SchedulerClient, options.scheduler?.(client) ?? client),
    Layer.succeed(
      Transport,
      options.transport ?? { send: (_to, messages) => void sent.push(...messages), sendSnapshot: () => Effect.void }
    ),
    layerRouter(config).pipe(Layer.provide(Layer.succeed(StoreEvents, { listening: () => true, emit })))
  )
  const scope = yield* Scope.fork(yield* Effect.scope)
  const building = yield* layerStore({
    store: metapb.Store.create({ address: options.address ?? "store" }),
    acceptedLoss: options.acceptedLoss
  }).pipe(
    Layer.provideMerge(services),
    Layer.build,
    Random.withSeed(options.seed ?? 1),
    Scope.provide(scope),
    Effect.orDie,
    Effect.forkScoped
  )
  yield* until("the store runs", () => building.pollUnsafe() !== undefined)
  const context = yield* Fiber.join(building)
  const router = Context.get(context, Router)
  yield* until("the store leads", () => router.regions().every(({ role }) => role === "leader"))
  const { prepareStop, storeId, stopped } = Context.get(context, Store)
  const region = (key: string): metapb.Region => router.regionByKey(bytes(key))!.region
  const headerFor = (key: string, header: Partial<RequestHeader> = {}): RequestHeader => {
    const { id, regionEpoch } = region(key)
    return { regionId: id, epoch: regionEpoch!, peer: undefined, term: 0, deadlineMs: 0, ...header }
  }
  return {
    router,
    engine,
    raftLog,
    storeId,
    state: Context.get(context, StoreHandle),
    events,
    sent,
    stopped,
    prepareStop,
    stop: Scope.close(scope, Exit.void),
    until,
    forMs: (ms) => TestClock.adjust(ms),
    nowMs: () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6,
    region,
    write: (key, value, header) =>
      Effect.map(
        answerOf(router.writeEffect({ header: headerFor(key, header), commands: [put(key, value)] })),
        ({ _tag }) => _tag
      ),
    admin: (key, command, header) => answerOf(router.adminEffect({ header: headerFor(key, header), command }))
  }
})
