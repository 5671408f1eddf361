/** The member's replica: the raftstore of a store, with one region and without a scheduler. */
import {
  defaultStoreConfig,
  layerRouter,
  layerStore,
  type RegionError,
  type RequestHeader,
  Router,
  type RouterService,
  SchedulerClient,
  type SchedulerClientService,
  Store,
  type StoreConfig,
  StoreEvents,
  Transport,
  type TransportService
} from "@reefkv/core"
import { type ClusterId, metapb } from "@reefkv/wire"
import { Context, Effect, Layer, type Scope, Stream } from "effect"
import { schedulerError } from "../common/SchedulerError.ts"
import { regionId } from "./records.ts"

const mib = 1024 * 1024
const never = 2 ** 50

export const replicaConfig: StoreConfig = {
  ...defaultStoreConfig,
  regionMaxBytes: never,
  regionSplitBytes: never,
  regionMaxKeys: never,
  regionSplitKeys: never,
  hibernateAfterTicks: 0,
  // Consistency checks are off, because no scheduler would replace a member that a check halts.
  consistencyCheckIntervalMs: 0,
  // Entries may be large, because each write of the scheduler is one entry, such as a batch of etcd transactions or all
  // changed regions.
  raftEntryMaxBytes: 48 * mib,
  // Keep no disk reserve, because a scheduler that cannot write cannot issue timestamps.
  diskReserveBytes: 1,
  requestTimeoutMs: 3_000
}

export type MakeTransport = Effect.Effect<TransportService, never, Router | SchedulerClient | Scope.Scope>

/** A stub scheduler client for the replica. It resolves the addresses of the members, and ignores all reports. */
const noScheduler = (clusterId: ClusterId, addressOf: (id: number) => string | undefined): SchedulerClientService => {
  const refused = Effect.fail(schedulerError("refused", "the replica of a scheduler has no scheduler"))
  return {
    clusterId: Effect.succeed(clusterId),
    isBootstrapped: Effect.succeed(true),
    bootstrap: () => refused,
    allocId: refused,
    timestamp: refused,
    gcSafePoint: refused,
    putStore: () => Effect.void,
    getStore: (id) =>
      Effect.suspend(() => {
        const address = addressOf(id)
        return address === undefined
          ? Effect.fail(schedulerError("notFound", `member ${id} is not known`))
          : Effect.succeed(metapb.Store.create({ id, address }))
      }),
    getAllStores: refused,
    storeHeartbeat: () => Effect.undefined,
    regionHeartbeat: () => {},
    operatorSteps: () => Stream.never,
    askBatchSplit: () => refused,
    reportBatchSplit: () => Effect.void,
    getRegionById: () => Effect.undefined,
    getRegion: () => Effect.undefined
  }
}

export const startReplica = Effect.fnUntraced(function* (options: {
  readonly clusterId: ClusterId
  readonly addressOf: (id: number) => string | undefined
  readonly transport: MakeTransport
  readonly config: StoreConfig
  readonly isFounding: boolean
}) {
  const context = yield* Layer.build(
    layerStore({ store: metapb.Store.create(), apiVersion: "V1", isFounding: options.isFounding }).pipe(
      Layer.provide(Layer.effect(Transport, options.transport)),
      Layer.provideMerge(layerRouter(options.config)),
      Layer.provide(Layer.succeed(SchedulerClient, noScheduler(options.clusterId, options.addressOf))),
      // Events are dropped: they name stores and regions that an operator would not find in the cluster.
      Layer.provide(Layer.succeed(StoreEvents, { listening: () => false, emit: () => {} })),
      Layer.fresh
    )
  )
  return { router: Context.get(context, Router), store: Context.get(context, Store) }
})

/** Makes a header with the region's current epoch. With `term` 0, the store does not check the term. */
export const headerIn = (router: RouterService, term: number): RequestHeader => ({
  regionId,
  epoch: router.region(regionId)?.region.regionEpoch ?? { confVer: 0, version: 0 },
  peer: undefined,
  term,
  deadlineMs: 0
})

export const errorText = (error: RegionError): string =>
  "message" in error ? error.message : "reason" in error ? error.reason : error._tag
