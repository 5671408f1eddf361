/**
 * A whole store in this process: scheduler, raft log, engine, storage commands, and the clients. It has one replica, no
 * sockets and no other process, but runs the code of a real cluster, so regions split here too.
 *
 *    start: checks ─▶ engines ─▶ scheduler ─▶ router and store (bootstraps a cluster, or opens the existing one) ─▶ raw commands ─▶ client
 *    close: client (fails open calls) ─▶ raw commands ─▶ store ─▶ scheduler ─▶ engines
 */
import { join } from "node:path"
import {
  defaultStoreConfig,
  SchedulerClient,
  StoreEvents,
  type StoreStartError,
  TransportError,
  type TransportService
} from "@reefkv/core"
import { Engine, type EngineError } from "@reefkv/engine"
import { MachineTime, makeEmbeddedTime, makeSingleStoreScheduler, type SchedulerError } from "@reefkv/scheduler"
import { assembleStore } from "@reefkv/storage"
import { kvrpcpb, makeKeyCodec, metapb } from "@reefkv/wire"
import { Clock, Context, Effect, Layer, type Scope } from "effect"
import { invalidArgument, KvError } from "../KvError.ts"
import { type KeyForm, plainForm } from "../keyForm/KeyForm.ts"
import { type Clients, type ClientsAndRaw, contextOf, makeClients, withRawMembers } from "../makeClients.ts"
import type { RawClient } from "../raw/RawClient.ts"
import type { ClientOptions } from "../routing/makeRouting.ts"
import type { TxnClient } from "../txn/TxnClient.ts"
import { admit, type EmbeddedVersion } from "./admit.ts"
import { Damage, embeddedMessage } from "./Damage.ts"
import { type EmbeddedEngine, type EngineLayers, engineLayers } from "./engines.ts"
import { makeInProcessPd } from "./InProcessPd.ts"
import { makeInProcessStores } from "./InProcessStores.ts"
import { machineTime } from "./machineTime.ts"
import { noticeDeletion } from "./noticeDeletion.ts"

export interface EmbeddedOptions extends Partial<ClientOptions> {
  /** Default: `sqlite` if a directory is given, otherwise `memory`. */
  readonly engine?: EmbeddedEngine
  /** The directory of the store, created if absent. Only one process at a time can open it. */
  readonly directory?: string
  /** How long old versions of transactional data are kept for snapshots, in milliseconds. Default 10 minutes. */
  readonly historyMs?: number
  /** Called when damaged data is found. Calls that need it fail; other parts of a large store can still be read. */
  readonly onDamage?: (message: string) => void
  /** Called when the machine's clock was set, so that the store's time differs from it. Default: a warning of the process. */
  readonly onClockWarning?: (message: string) => void
}

const historyMsDefault = 600_000
const collectEveryMs = 60_000
const checkClockEveryMs = 1_000

/** An embedded store has a single keyspace. With API version V2 raw keys have TTLs, and transactions have keys of their own. */
const keyspaceId = 0

/** An embedded store has no other stores to send to. */
const noTransport: TransportService = {
  send: () => {},
  sendSnapshot: () =>
    Effect.fail(new TransportError({ reason: "unreachable", message: "an embedded store has no other stores" }))
}

export const makeEmbeddedClient = Effect.fnUntraced(function* (
  options: EmbeddedOptions
): Effect.fn.Return<ClientsAndRaw, KvError, Scope.Scope> {
  const { directory, historyMs = historyMsDefault } = options
  // The collection of garbage runs in the background, where its errors are ignored.
  if (!(Number.isSafeInteger(historyMs) && historyMs >= 0) && historyMs !== Number.POSITIVE_INFINITY) {
    return yield* invalidArgument(`historyMs must be a whole number from 0 on, this is ${historyMs}`)
  }
  const kind = options.engine ?? (directory === undefined ? "memory" : "sqlite")
  const clients = yield* Effect.mapError(openStores(kind, options), (error) => openError(error, directory))
  return withRawMembers(clients)
})

/**
 * A store of API version V1TTL has no transactions, and V2 lacks its column families, so its data cannot be converted. It keeps
 * the raw keys, and a second store in the folder `transactions` has the rest. The two kinds of keys are apart in V2 as well.
 */
const openStores = Effect.fnUntraced(function* (kind: EmbeddedEngine, options: EmbeddedOptions) {
  const { directory } = options
  const engines = yield* engineLayers(kind, directory)
  if ((yield* admit(engines, directory)) === "V2" || directory === undefined)
    return yield* start(engines, "V2", options)
  const second = { ...options, directory: join(directory, "transactions") }
  const secondEngines = yield* engineLayers(kind, second.directory)
  yield* admit(secondEngines, second.directory)
  const { raw } = yield* start(engines, "V1TTL", options)
  const { txn } = yield* start(secondEngines, "V2", second)
  return { raw, txn }
})

const keyspaceForm = (clusterId: bigint): KeyForm => ({
  rawCodec: makeKeyCodec("V2", "raw", keyspaceId),
  txnCodec: makeKeyCodec("V2", "txn", keyspaceId),
  sharesRegions: false,
  context: {
    apiVersion: kvrpcpb.APIVersion.V2,
    keyspace: { case: "keyspaceId", value: keyspaceId },
    keyspaceName: "",
    clusterId
  }
})

const start = Effect.fnUntraced(function* (
  engines: EngineLayers,
  apiVersion: EmbeddedVersion,
  options: EmbeddedOptions
): Effect.fn.Return<Clients, EngineError | SchedulerError | StoreStartError | KvError, Scope.Scope> {
  const storeEngines = yield* Layer.build(engines.store)
  const scheduler = yield* makeSingleStoreScheduler.pipe(
    Effect.provideContext(yield* Layer.build(engines.scheduler)),
    Effect.provideService(MachineTime, machineTime(yield* Clock.Clock, options.onClockWarning))
  )
  yield* Effect.addFinalizer(() => scheduler.time.close)
  const damage = new Damage(options.onDamage ?? (() => {}))
  const { router, storage, store } = yield* assembleStore({
    config: defaultStoreConfig,
    meta: metapb.Store.create({ address: "in-process:0", version: "8.5.0" }),
    apiVersion,
    time: makeEmbeddedTime(Context.get(storeEngines, Engine), scheduler.time.nowMs),
    transport: Effect.succeed(noTransport)
  }).pipe(
    Effect.provideContext(storeEngines),
    Effect.provideService(SchedulerClient, scheduler.client),
    Effect.provideService(StoreEvents, {
      listening: () => true,
      emit: (event) => {
        if (event.type === "PeerDamaged") damage.onRegion(event.regionId, event.message)
      }
    })
  )
  const { clusterId, stopped, storeId } = store
  const reason = damage.ofAll(router.regions().length)
  if (reason !== undefined) {
    const message = `cannot open the store in ${options.directory}: its data is damaged: ${reason}. It has no other replica, so restore a backup`
    return yield* new KvError({ reason: "refused", message })
  }
  yield* Effect.forkScoped(
    Effect.catch(stopped, (error) => Effect.sync(() => damage.onStopped(embeddedMessage(error))))
  )
  if (options.directory !== undefined) {
    yield* Effect.forkScoped(Effect.map(noticeDeletion(options.directory), (message) => damage.onStopped(message)))
  }
  // Otherwise the first calls after a crash would wait, against their timeouts.
  yield* scheduler.time.ready
  // A failure is repeated at the next interval, and fails the calls that need a timestamp.
  const checkClock = Effect.ignore(scheduler.time.checkClock)
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.sleep(checkClockEveryMs), checkClock)))
  const pd = makeInProcessPd(storeId, router, scheduler, damage)
  const clients = yield* makeClients({
    pd,
    makeStores: () => Effect.succeed(makeInProcessStores(storeId, storage, damage)),
    ...(apiVersion === "V2" ? keyspaceForm(clusterId) : plainForm(pd)),
    options
  })
  if (apiVersion === "V1TTL") return clients
  const { historyMs = historyMsDefault } = options
  // A failure is repeated at the next interval.
  const collect = Effect.ignore(clients.txn.collectGarbage({ historyMs }))
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.sleep(collectEveryMs), collect)))
  return clients
})

const openError = (
  error: EngineError | SchedulerError | StoreStartError | KvError,
  directory: string | undefined
): KvError => {
  if (error._tag === "KvError") return error
  const where = directory === undefined ? "the store" : `the store in ${directory}`
  const why =
    error._tag === "EngineError"
      ? embeddedMessage(error)
      : "problems" in error
        ? error.problems.join("; ")
        : error.message
  // A locked directory may become available later; the other errors last until the user changes something.
  const reason = error._tag === "EngineError" && error.reason === "locked" ? "unavailable" : "refused"
  return new KvError({ reason, message: `cannot open ${where}: ${why}`, cause: error })
}

/** Provides the clients of an embedded store; it is closed with the layer. */
export const layerEmbedded = (options: EmbeddedOptions = {}): Layer.Layer<RawClient | TxnClient, KvError> =>
  Layer.effectContext(Effect.map(makeEmbeddedClient(options), contextOf))
