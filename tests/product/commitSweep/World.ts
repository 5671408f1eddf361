/**
 * The setting of one case of the sweep: a new store on virtual time, the client under test, and a rival client. Every
 * request of the client under test passes `World.network`, which an accident replaces.
 */
import { kvrpcpb, pdpb, StoreFeature, services } from "@reefkv/wire"
import { Effect, Result } from "effect"
import { pdClientOver } from "../../../packages/client/src/pd/PdClient.ts"
import { forServers } from "../../../packages/client/src/pd/pdRecords.ts"
import { batchedMethods } from "../../../packages/client/test/tikv/batched.ts"
import { makeFront } from "../../../packages/client/test/tikv/Front.ts"
import { inProcessBackend } from "../../../packages/client/test/tikv/inProcessBackend.ts"
// This module loads the client's code for TiKV now. Virtual time would run on while the files are read later.
import "../../../packages/client/test/tikv/inProcessTikv.ts"
import { makeClients } from "../../../packages/client/src/clients/makeClients.ts"
import { KvError } from "../../../packages/client/src/contract/KvError.ts"
import type { BatchedReply, BatchedRequest, Lane } from "../../../packages/client/src/store/BatchLane.ts"
import { formOf } from "../../../packages/embedded/src/inProcess/StorePart.ts"
import { virtualStore } from "../virtualStore.ts"

export type Servers = "ReefKV" | "TiKV"
/** Answers a request. "lost" means that the connection broke after the request was sent. */
export type Network = (request: BatchedRequest) => Promise<BatchedReply | "lost">
export type World = Awaited<ReturnType<typeof makeWorld>>

export const timeoutMs = 8_000
/** The keys below "m" are in the first region, and all others in the second. */
const regionBound = "m"

/** Puts the imitation of TiKV before the store. Unlike `inProcessTikv`, it makes no client and splits no region. */
const likeTikv = Effect.fnUntraced(function* (part, setTimer) {
  const front = makeFront((yield* inProcessBackend(part, setTimer)).backend, { apiVersion: "V2" })
  const { clusterId, ...own } = part.pd
  const unary = (method, request) =>
    Effect.tryPromise({ try: () => front.call(request, { method, storeId: undefined }), catch: (error) => error })
  const leader = { channel: { unary }, clusterId, header: pdpb.RequestHeader.create({ clusterId }) }
  const connection = {
    times: { attemptMs: 3_000 },
    clusterId: () => clusterId,
    current: () => leader,
    leader: () => Effect.succeed(leader),
    lose: () => {},
    hasSeveral: () => false,
    addresses: () => ["in process"]
  }
  const pd = yield* pdClientOver(connection, { timeoutMs: 0, refusedMs: 0 })
  // Regions and timestamps come directly from the store's scheduler. Only the calls for safe points pass the front.
  const direct = Object.entries(own).filter(([name]) => /region|store|^timestamp/i.test(name))
  const kind = { name: "TiKV", isV1Ttl: false }
  const servers = { known: () => kind, learn: () => Effect.succeed(kind) }
  return { front, pd: forServers({ ...pd, ...Object.fromEntries(direct) }, servers) }
})

export const makeWorld = async (
  servers: Servers,
  { takesTimestamps = false, takesReadTimestamps = false, offersTurns = false, historyMs = Number.POSITIVE_INFINITY }
) => {
  const virtual = await virtualStore({ historyMs })
  const { clock, run } = virtual
  const [part] = virtual.parts
  const setTimer = (ms: number, ring: () => void) => {
    const stop = new AbortController()
    void clock.pause(ms, stop.signal).then(() => stop.signal.aborted || ring())
    return () => stop.abort()
  }
  const tikv = servers === "TiKV" ? await run(likeTikv(part, setTimer)) : undefined
  const store = part.stores.connected(part.storeId)
  const form = formOf(part)

  const deliver = async (request: BatchedRequest): Promise<BatchedReply> => {
    if (tikv === undefined) {
      return new Promise((onReply) => store.lane().send({ request, id: 0, waiter: { onReply } }))
    }
    const call = { method: batchedMethods.get(request.case), storeId: part.storeId }
    return { case: request.case, value: await tikv.front.call({ ...request.value }, call) }
  }

  const features =
    StoreFeature.read |
    (takesTimestamps ? StoreFeature.commitTimestamp : 0) |
    (takesReadTimestamps ? StoreFeature.timestamp : 0) |
    (offersTurns ? StoreFeature.turns : 0)
  const clientOver = async (network: Network, isSchedulerDown: () => boolean, pdChanges = {}) => {
    const lane: Lane = {
      features: tikv ? 0 : features,
      send: (ticket) =>
        void network(ticket.request).then((reply) =>
          reply === "lost" ? ticket.waiter?.onLost(undefined, true) : ticket.waiter?.onReply(reply)
        ),
      withdraw: (ticket) => {
        ticket.waiter = undefined
        return true
      }
    }
    const connection = { storeId: part.storeId, address: "the store", lane: () => lane }
    const stores = {
      connected: () => connection,
      resolve: (_, done) => done(Result.succeed(connection)),
      suspect: () => {},
      stats: () => ({ openRequests: 0, lookUps: 0 })
    }
    const real = tikv?.pd ?? part.pd
    const noTimestamp = (deadlineMs: number) =>
      Effect.andThen(
        Effect.promise(() => clock.pause(deadlineMs - clock.nowMs())),
        Effect.fail(new KvError({ reason: "deadline", message: "the scheduler is down" }))
      )
    const pd = {
      ...real,
      ...pdChanges,
      timestamp: (deadlineMs: number) =>
        Effect.suspend(() => (isSchedulerDown() ? noTimestamp(deadlineMs) : real.timestamp(deadlineMs))),
      timestampAtOnce: (onTimestamp, onFail) =>
        isSchedulerDown() ? onFail() : real.timestampAtOnce(onTimestamp, onFail)
    }
    return (await run(makeClients({ pd, makeStores: () => Effect.succeed(stores), ...form, options: { timeoutMs } })))
      .txn
  }

  const encoded = (key: string): Uint8Array => form.txnCodec.encodeKey(new TextEncoder().encode(key))
  const rivalRequests: Array<BatchedRequest> = []
  const world = {
    servers,
    run,
    clock,
    block: virtual.block,
    part,
    codec: form.txnCodec,
    deliver,
    encoded,
    decoded: (key: Uint8Array): string => new TextDecoder().decode(form.txnCodec.decodeKey(key)),
    timestamp: () => run(part.pd.timestamp(Number.POSITIVE_INFINITY)),
    /** Splits the region of `context`, and throws if the store refuses. */
    split: async (context: kvrpcpb.Context, key: Uint8Array): Promise<void> => {
      const request = kvrpcpb.SplitRegionRequest.create({ context, splitKeys: [key] })
      const { regionError } = await run(store.call(services.Tikv.methods.SplitRegion, request, 0))
      if (regionError !== undefined) throw new Error(`no split: ${regionError.message}`)
    },
    /** Does what the loss of a leader does to a store's state. Only TiKV loses something: its locks in memory. */
    changeLeader: async () => void (await tikv?.front.hooks.losePessimisticLocks()),
    /** An unused timestamp from before the transaction under test. */
    olderTs: 0n,
    network: deliver as Network,
    isSchedulerDown: false,
    /** The requests that the network delivers only after the transaction has reported its outcome. */
    delayed: [] as Array<BatchedRequest>,
    /** The keys that the rival has overwritten. */
    rivalKeys: new Set<string>(),
    rivalRequests,
    rival: await clientOver(
      (request) => {
        rivalRequests.push(request)
        return deliver(request)
      },
      () => false
    ),
    /** Creates the client under test. `watch` wraps the network. `pdChanges` replace members of its scheduler client. */
    connect: (watch: (request: BatchedRequest, network: Network) => ReturnType<Network>, pdChanges?: object) =>
      clientOver(
        (request) => watch(request, world.network),
        () => world.isSchedulerDown,
        pdChanges
      ),
    [Symbol.asyncDispose]: async () => {
      await virtual.close()
      tikv?.front.assertNothingForbidden()
    }
  }
  await world.rival.snapshot().getAsync(regionBound)
  await world.split(rivalRequests[0].value.context, encoded(regionBound))
  return world
}
