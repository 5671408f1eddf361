/** Reaches a real cluster of ReefKV: the scheduler's HTTP API, and the status ports and gRPC ports of the stores. */
import { makeGrpcChannel } from "@reefkv/rpc"
import { Effect, Option, Schema, Scope, Semaphore } from "effect"
import { CtlError } from "../CtlError.ts"
import { Replica } from "../raft/Replica.ts"
import { clusterHealth, needsReefKv, pdApi } from "../root.ts"
import { askStore } from "../StoreApi.ts"
import type { ClusterAccess } from "./ClusterAccess.ts"

const Regions = Schema.Struct({ regions: Schema.Array(Replica) })
const Status = Schema.Struct({ store_id: Schema.Number })

export const accessOverNetwork = Effect.gen(function* () {
  yield* needsReefKv
  const api = yield* pdApi
  const context = yield* Effect.context<Effect.Services<typeof clusterHealth>>()
  const scope = yield* Scope.Scope
  const channels = new Map<string, Effect.Success<ReturnType<typeof makeGrpcChannel>>>()
  // Concurrent calls to one store must share a channel.
  const opening = yield* Semaphore.make(1)
  const channelTo = Effect.fnUntraced(function* (address: string) {
    const channel = channels.get(address) ?? (yield* Scope.provide(makeGrpcChannel(address), scope))
    channels.set(address, channel)
    return channel
  }, opening.withPermits(1))
  const access: ClusterAccess = {
    clusterId: Effect.map(clusterHealth, ({ cluster_id }) => BigInt(cluster_id)).pipe(Effect.provideContext(context)),
    stores: api.stores,
    store: api.store,
    isUnknownStore: api.isUnknownStore,
    buryStore: api.buryEvenUnknownStore,
    regions: api.regions,
    answers: (one) =>
      Effect.option(askStore(one, "/status", Status)).pipe(
        Effect.map(Option.exists(({ store_id }) => store_id === one.store.id)),
        Effect.provideContext(context)
      ),
    replicas: (store, from) =>
      askStore(store, `/regions?from=${from}`, Regions).pipe(
        Effect.map(({ regions }) => regions),
        Effect.provideContext(context)
      ),
    call: ({ store }, method, request, timeoutMs) =>
      channelTo(store.address).pipe(
        Effect.flatMap((channel) => channel.unary(method, request, { timeoutMs })),
        Effect.mapError(
          ({ message }) =>
            new CtlError({ message: `store ${store.id}, ${store.address}: ${message}`, reason: "unavailable" })
        ),
        Effect.provideContext(context)
      ),
    nowMs: () => performance.now()
  }
  return access
})
