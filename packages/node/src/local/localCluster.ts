/** Runs a scheduler and several stores in this process, built from the same layers as the real processes. */

import { type StoreEvent, StoreEvents } from "@reefkv/core"
import { type SchedulerEvent, SchedulerEvents } from "@reefkv/scheduler"
import type { DashboardOptions } from "@reefkv/server"
import { decodeConfig, MemberServer, schedulerKeys, storeKeys } from "@reefkv/server"
import { containerPlan } from "@reefkv/wire"
import { parseSize } from "@reefkv/wire/parseSize"
import { Cause, Context, Effect, Exit, Layer, Scope } from "effect"
import { attendBackup } from "../backup/attendBackup.ts"
import { keepMemoryTarget } from "../runtime/memoryTarget.ts"
import { memberProcess, SchedulerServer, schedulerProcess } from "../servers/schedulerProcess.ts"
import { StoreServer, storeProcess } from "../servers/storeProcess.ts"
import { addressOf } from "../settings/address.ts"
import { localGroup } from "./localGroup.ts"

export interface LocalClusterOptions {
  readonly stores: number
  /**
   * The number of schedulers; 1 by default. More than one form a group, which listens on `port` and the following
   * ports.
   */
  readonly schedulers?: number
  /** The storage engine, as in the setting `storage.engine`. */
  readonly engine: string
  /** Holds one directory per store and one for the scheduler. */
  readonly directory: string
  /** The host on which all servers listen. The default is loopback. */
  readonly host?: string
  /** The host in the addresses that clients get, if it differs from `host`, as for a cluster in a container. */
  readonly advertisedHost?: string
  /** The scheduler's port; 0 lets the system choose. */
  readonly port: number
  /**
   * The port of the first store. The other stores get the following ports. If it is absent or 0, the system chooses the
   * ports.
   */
  readonly storePort?: number
  /** Configuration flags for the scheduler. */
  readonly schedulerFlags?: Readonly<Record<string, string>>
  /** Configuration flags for each store. */
  readonly storeFlags: Readonly<Record<string, string>>
  readonly dashboardFiles?: DashboardOptions["files"]
  readonly onStoreEvent: (event: StoreEvent) => void
  readonly onSchedulerEvent: (event: SchedulerEvent) => void
  /**
   * Called with an error message when a store has stopped. The other stores keep running. By default the message is
   * logged.
   */
  readonly onStopped?: (message: string) => void
}

/**
 * Starts the scheduler and the first store. `startRest` starts the other stores concurrently. Closing the scope stops the stores
 * first and the scheduler last.
 */
export const startLocalCluster = Effect.fnUntraced(function* (options: LocalClusterOptions) {
  const eachCacheBytes = parseSize(options.storeFlags["storage.cache-size"] ?? "", "B")
  yield* keepMemoryTarget(eachCacheBytes === undefined ? cacheBytes() : eachCacheBytes * options.stores)
  const { schedulers = 1 } = options
  const outlasting = yield* Scope.fork(yield* Effect.scope)
  const endpoints = schedulers === 1 ? [yield* startScheduler(options)] : yield* startGroup(options, schedulers)
  const stores = [yield* startStore(options, endpoints.join(), 1)]
  const startRest = Effect.forEach(
    Array.from({ length: options.stores - 1 }, (_, i) => i + 2),
    (number) => Effect.map(startStore(options, endpoints.join(), number), (store) => stores.push(store)),
    { concurrency: "unbounded", discard: true }
  ).pipe(
    // Register the backup's last flush after the stores have started, so that it runs while they still serve.
    Effect.andThen(
      Effect.flatMap(schedulerValues(options, {}), (values) =>
        attendBackup(values, endpoints[0]!, { isWholeCluster: true, outlasting })
      )
    )
  )
  /** Why the cluster does not serve, as during the check or the restore of its backup's archive. */
  const whyWithheld = () => stores.map((store) => store.whyWithheld()).find((why) => why !== undefined)
  return { schedulerAddress: endpoints[0]!, endpoints, startRest, whyWithheld }
})

/** Returns the data directory of a store. `number` counts from 1. */
export const storeDirectory = (directory: string, number: number): string => `${directory}/store-${number}`

const loopback = "127.0.0.1"
const usualReplicas = 3

/**
 * The memory for the caches and memtables of all stores together. It is small because local clusters are for tests and
 * experiments.
 */
const cacheBytes = (): number => Math.min(48 * 1024 ** 2, containerPlan().cacheBytes)

/** The settings of a server's address. */
const addressFlags = ({ advertisedHost, host = loopback }: LocalClusterOptions, port: number) => ({
  "server.addr": addressOf(host, port),
  ...(advertisedHost === undefined ? {} : { "server.advertise-addr": addressOf(advertisedHost, port) })
})

const schedulerValues = (options: LocalClusterOptions, own: Readonly<Record<string, string>>) =>
  decodeConfig(schedulerKeys, {
    flags: {
      // With fewer than three stores, lower the number of replicas, so that the status does not report missing
      // replicas.
      ...(options.stores < usualReplicas ? { "schedule.max-replicas": `${options.stores}` } : {}),
      ...options.schedulerFlags,
      "storage.engine": options.engine,
      ...own
    }
  })

const startScheduler = Effect.fnUntraced(function* (options: LocalClusterOptions) {
  const values = yield* schedulerValues(options, {
    ...addressFlags(options, options.port),
    "storage.data-dir": `${options.directory}/scheduler`
  })
  const events = { listening: () => true, emit: options.onSchedulerEvent }
  const context = yield* Layer.build(schedulerProcess(values, options.dashboardFiles)).pipe(
    Effect.provideService(SchedulerEvents, events)
  )
  return Context.get(context, SchedulerServer).advertiseAddress
})

/**
 * Starts a scheduler group. A member that fails or is removed stops without affecting the other members. When the scope
 * closes, all members stop in parallel, because no member remains to take over the leadership.
 */
const startGroup = Effect.fnUntraced(function* (options: LocalClusterOptions, schedulers: number) {
  const members = yield* localGroup({ ...options, host: options.host ?? loopback, schedulers })
  const all = yield* Scope.fork(yield* Effect.scope, "parallel")
  const start = Effect.fnUntraced(function* ({ address, flags, name }: (typeof members)[number]) {
    const scope = yield* Scope.fork(all)
    const layer = memberProcess(yield* schedulerValues(options, flags), options.dashboardFiles)
    const { failed, isLed } = Context.get(yield* Layer.buildWithScope(Layer.fresh(layer), scope), MemberServer)
    const end = (message: string) =>
      Effect.andThen(Effect.logWarning(`${name} ends: ${message}`), Scope.close(scope, Exit.void))
    yield* Effect.forkScoped(
      Effect.catch(failed, (error) => end("problems" in error ? error.problems.join("; ") : error.message))
    )
    yield* Effect.raceFirst(isLed, failed)
    return address
  })
  return yield* Effect.forEach(members, start, { concurrency: "unbounded" }).pipe(
    Effect.provideService(SchedulerEvents, { listening: () => true, emit: options.onSchedulerEvent })
  )
})

const startStore = Effect.fnUntraced(function* (
  options: LocalClusterOptions,
  schedulerAddress: string,
  number: number
) {
  const { storePort = 0 } = options
  const values = yield* decodeConfig(storeKeys, {
    flags: {
      "storage.cache-size": `${Math.floor(cacheBytes() / options.stores)}B`,
      ...options.storeFlags,
      ...addressFlags(options, storePort === 0 ? 0 : storePort + number - 1),
      "server.status-addr": `${loopback}:0`,
      "pd.endpoints": schedulerAddress,
      "storage.engine": options.engine,
      "storage.data-dir": storeDirectory(options.directory, number)
    }
  })
  const events = { listening: () => true, emit: options.onStoreEvent }
  const context = yield* Layer.build(storeProcess(values)).pipe(Effect.provideService(StoreEvents, events))
  const server = Context.get(context, StoreServer)
  const { stopped, storeId } = server
  const report = (cause: Cause.Cause<unknown>) => {
    if (Cause.hasInterruptsOnly(cause)) return Effect.void
    const message = `store ${storeId} has stopped: ${String(Cause.squash(cause))}`
    const { onStopped } = options
    return onStopped === undefined ? Effect.logError(message) : Effect.sync(() => onStopped(message))
  }
  yield* Effect.forkScoped(Effect.catchCause(stopped, report))
  return server
})
