/** The gRPC port of a store with a MemoryRouter, on a free loopback port, and a channel to it. */
import { makeMemoryEngine } from "@reefkv/engine-memory"
import {
  type CallOptions,
  type GrpcChannel,
  type GrpcError,
  makeGrpcChannel,
  makeGrpcServer,
  makeHealth
} from "@reefkv/rpc"
import { defaultStorageConfig, makeStorage, makeWideValues, type StorageConfig } from "@reefkv/storage"
import { MemoryRouter } from "@reefkv/storage/testing"
import type { ReplyLimit, ReplyMemory } from "@reefkv/wire"
import { kvrpcpb, metapb, services, tikvpb } from "@reefkv/wire"
import { Deferred, Effect, Exit, Queue, type Scope } from "effect"
import type { Clients } from "../../src/access/Clients.ts"
import { guardBindings, refusalOfCall } from "../../src/access/guardBindings.ts"
import type { ForwardTargets } from "../../src/store/tikv/forwarding/ForwardTargets.ts"
import { defaultTikvLimits, type TikvLimits } from "../../src/store/tikv/TikvCalls.ts"
import { makeTikvService } from "../../src/store/tikv/TikvService.ts"

/** Like the ids of a real PD: with the top bit set, and odd, so that a JavaScript number cannot hold it. */
export const CLUSTER_ID = 0xd00d_0000_0000_0007n
export const STORE_ID = 1

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
export const text = (value: Uint8Array): string => new TextDecoder().decode(value)

export const run = <A, E>(body: Effect.Effect<A, E, Scope.Scope>): Promise<A> => Effect.runPromise(Effect.scoped(body))

export const makeStore = Effect.fnUntraced(function* (
  options: {
    readonly raw?: Partial<StorageConfig>
    readonly limits?: Partial<TikvLimits>
    readonly graceMs?: number
    readonly clients?: Clients
    readonly forwardTargets?: ForwardTargets
    readonly replies?: ReplyMemory
    readonly replyLimit?: ReplyLimit
    readonly timestamp?: bigint
  } = {}
) {
  const engine = makeMemoryEngine()
  const clock = { seconds: 1_000, ms: 5 }
  const region = metapb.Region.create({
    id: 1,
    regionEpoch: { confVer: 1, version: 1 },
    peers: [metapb.Peer.create({ id: 11, storeId: STORE_ID })]
  })
  const router = new MemoryRouter(engine, [region], {
    storeId: STORE_ID,
    raftEntryMaxBytes: 8 << 20,
    monotonicMs: () => clock.ms
  })
  const clocks = { nowSeconds: () => clock.seconds, monotonicMs: () => clock.ms }
  const storage = yield* makeStorage({
    config: { ...defaultStorageConfig, ...options.raw },
    clocks,
    router,
    engine,
    scheduler: { timestamp: Effect.succeed(options.timestamp ?? 0n), gcSafePoint: Effect.succeed(0n) }
  })
  const wideValues = yield* makeWideValues(engine)
  const tikv = yield* makeTikvService({
    wideValues,
    clusterId: CLUSTER_ID,
    router,
    storage,
    clocks,
    nowMs: () => Date.now(),
    limits: { ...defaultTikvLimits, ...options.limits },
    replyLimit: options.replyLimit,
    clients: options.clients,
    forwardTargets: options.forwardTargets
  })
  const health = makeHealth([tikv.name])
  const server = yield* makeGrpcServer({
    bindings: guardBindings({ clients: options.clients }, [...tikv.bindings, ...health.bindings]),
    refusalOf: refusalOfCall({ clients: options.clients }),
    graceMs: options.graceMs ?? 2_000,
    ...(options.replies && { replies: options.replies })
  })
  const { port } = yield* server.listen("127.0.0.1", 0)
  const channel = yield* makeGrpcChannel(`127.0.0.1:${port}`)
  const context = (regionId = 1): kvrpcpb.Context => {
    const { regionEpoch, peers } = router.regionOf(regionId)
    return kvrpcpb.Context.create({ regionId, regionEpoch, peer: peers[0], clusterId: CLUSTER_ID })
  }
  return { engine, clock, router, storage, tikv, health, server, port, channel, context, wideValues }
})

type Command = NonNullable<tikvpb.BatchCommandsRequest_Request["cmd"]>

/** A BatchCommands client that keeps all reply frames. */
export const openBatch = Effect.fnUntraced(function* (channel: GrpcChannel, options?: CallOptions) {
  const frames = yield* Queue.unbounded<tikvpb.BatchCommandsResponse>()
  const ended = yield* Deferred.make<GrpcError | undefined>()
  const replies = new Map<number, tikvpb.BatchCommandsResponse_Response["cmd"]>()
  const stream = channel.bidi(
    services.Tikv.methods.BatchCommands,
    {
      message: (frame) => Queue.offerUnsafe(frames, frame),
      ended: (error) => Deferred.doneUnsafe(ended, Exit.succeed(error))
    },
    options
  )
  const send = (commands: ReadonlyArray<readonly [number, Command | undefined]>): boolean =>
    stream.write(
      tikvpb.BatchCommandsRequest.create({
        requests: commands.map(([, cmd]) => ({ cmd })),
        requestIds: commands.map(([id]) => id)
      })
    )
  /**
   * Returns frames until this many replies have arrived in total; fails if an id is repeated or the lists have
   * different lengths.
   */
  const take = Effect.fnUntraced(function* (count: number) {
    while (replies.size < count) {
      const frame = yield* Queue.take(frames)
      if (frame.requestIds.length !== frame.responses.length) throw new Error("ids and responses differ in length")
      for (const [i, id] of frame.requestIds.entries()) {
        if (replies.has(id)) throw new Error(`request ${id} is answered twice`)
        replies.set(id, frame.responses[i]?.cmd)
      }
    }
    return replies
  })
  return { stream, frames, ended, send, take, replies }
})
