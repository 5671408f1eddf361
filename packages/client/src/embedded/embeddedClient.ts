/**
 * A whole store in this process: scheduler, raft log, engine, storage commands, and the clients. It has one replica, no
 * sockets and no other process, but runs the code of a real cluster, so regions split here too.
 *
 *    start: engines ─▶ scheduler ─▶ router and store (bootstraps a cluster, or opens the existing one) ─▶ raw commands ─▶ client
 *    close: client (fails open calls) ─▶ raw commands ─▶ store ─▶ scheduler ─▶ engines
 */
import {
  defaultStoreConfig,
  SchedulerClient,
  StoreEvents,
  type StoreStartError,
  TransportError,
  type TransportService
} from "@reefkv/core"
import type { EngineError } from "@reefkv/engine"
import { makeSingleStoreScheduler, type SchedulerError } from "@reefkv/scheduler"
import { assembleStore } from "@reefkv/storage"
import { kvrpcpb, makeKeyCodec, metapb } from "@reefkv/wire"
import { Effect, Layer, type Scope } from "effect"
import { invalidArgument, KvError } from "../KvError.ts"
import { type Clients, contextOf, makeClients } from "../makeClients.ts"
import type { RawClient } from "../raw/RawClient.ts"
import type { ClientOptions } from "../routing/makeRouting.ts"
import type { TxnClient } from "../txn/TxnClient.ts"
import { Damage, embeddedMessage } from "./Damage.ts"
import { type EmbeddedEngine, engineLayers } from "./engines.ts"
import { makeInProcessPd } from "./InProcessPd.ts"
import { makeInProcessStores } from "./InProcessStores.ts"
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
}

const historyMsDefault = 600_000
const collectEveryMs = 60_000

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
): Effect.fn.Return<Clients, KvError, Scope.Scope> {
  const { directory, historyMs = historyMsDefault } = options
  // The collection of garbage runs in the background, where its errors are ignored.
  if (!(Number.isSafeInteger(historyMs) && historyMs >= 0) && historyMs !== Number.POSITIVE_INFINITY) {
    return yield* invalidArgument(`historyMs must be a whole number from 0 on, this is ${historyMs}`)
  }
  const kind = options.engine ?? (directory === undefined ? "memory" : "sqlite")
  const engines = yield* engineLayers(kind, directory)
  return yield* start(engines, options).pipe(Effect.mapError((error) => openError(error, directory)))
})

const start = Effect.fnUntraced(function* (
  engines: Effect.Success<ReturnType<typeof engineLayers>>,
  options: EmbeddedOptions
): Effect.fn.Return<Clients, EngineError | SchedulerError | StoreStartError | KvError, Scope.Scope> {
  const storeEngines = yield* Layer.build(engines.store)
  const scheduler = yield* Effect.provideContext(makeSingleStoreScheduler, yield* Layer.build(engines.scheduler))
  const damage = new Damage(options.onDamage ?? (() => {}))
  const { router, storage, store } = yield* assembleStore({
    config: defaultStoreConfig,
    meta: metapb.Store.create({ address: "in-process:0", version: "8.5.0" }),
    apiVersion: "V2",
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
  const clients = yield* makeClients({
    pd: makeInProcessPd(storeId, router, scheduler, damage),
    makeStores: () => Effect.succeed(makeInProcessStores(storeId, storage, damage)),
    rawCodec: makeKeyCodec("V2", "raw", keyspaceId),
    txnCodec: makeKeyCodec("V2", "txn", keyspaceId),
    sharesRegions: false,
    context: {
      apiVersion: kvrpcpb.APIVersion.V2,
      keyspace: { case: "keyspaceId", value: keyspaceId },
      keyspaceName: "",
      clusterId
    },
    options
  })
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
