/**
 * The front without sockets, before an embedded store, for tests on virtual time. An embedded store has API version V2. The client is
 * told that it has TiKV, and gets regions and timestamps directly. All its other requests pass the codecs and the front.
 *
 * `testOnTikv` loads a test file a second time, and `virtualStore` then puts the front before its store. Regions split
 * at the keys that the test writes. `notOnTikv` marks a test that cannot apply, with the reason. Tests of `simulate`
 * cannot use the front, because their cluster is simulated.
 */
import { type CallOptions, type GrpcChannel, GrpcCode, GrpcError } from "@reefkv/rpc"
import { decode, encode, pdpb } from "@reefkv/wire"
import { Effect, Result } from "effect"
import { formOf } from "../../../embedded/src/inProcess/StorePart.ts"
import { makeClients } from "../../src/clients/makeClients.ts"
import type { ServerKind } from "../../src/contract/Servers.ts"
import { type PdClient, pdClientOver } from "../../src/pd/PdClient.ts"
import { forServers } from "../../src/pd/pdRecords.ts"
import { StoreLinks } from "../../src/store/StoreLinks.ts"
import type { Stores } from "../../src/store/Stores.ts"
// The client loads these at their first use, and virtual time would run on while their files are read.
import "../../src/txn/gc/tikv/collect.ts"
import "../../src/txn/history/tikv/ReadBarriers.ts"
import { makeEmbeddedClient } from "../../../embedded/src/clients/embeddedClient.ts"
import type { AnyMethod, Backend, ServerId } from "./Behaviour.ts"
import { type Front, makeFront } from "./Front.ts"
import { inProcessBackend } from "./inProcessBackend.ts"
import { openCall } from "./openCall.ts"
import { splitting } from "./splitting.ts"

type Channel = Pick<GrpcChannel, "unary" | "bidi">
const kind: ServerKind = { name: "TiKV", isV1Ttl: false }

const channelTo = (front: Front, storeId: ServerId): Channel => {
  const bidi = (method: AnyMethod, listener, options?: CallOptions) => {
    let isOpen = true
    const ended = (error: GrpcError | undefined): void => {
      if (isOpen) setImmediate(() => listener.ended(error))
      isOpen = false
    }
    const message = (reply: object): void => {
      const bytes = encode(method.response, reply)
      if (isOpen) setImmediate(() => listener.message(decode(method.response, bytes)))
    }
    const requests = openCall(front, { message, ended }, method, storeId, options?.headers?.features)
    return {
      write: (request: object) => {
        if (isOpen) requests.write(decode(method.request, encode(method.request, request)) as never)
        return true
      },
      end: requests.end,
      cancel: () => {
        ended(new GrpcError({ code: GrpcCode.cancelled, message: "cancelled" }))
        requests.cancel()
      },
      pause: () => {},
      resume: () => {}
    }
  }
  const unary = (method: AnyMethod, request: object) =>
    Effect.callback((resume) => {
      const message = (reply: object) => resume(Effect.succeed(reply))
      bidi(method, { message, ended: (error) => error && resume(Effect.fail(error)) }).write(request)
    })
  return { bidi, unary } as Channel
}

/** `options` are those of an embedded store. `setTimer` must follow the `Clock` of Effect. */
export const inProcessTikv = Effect.fnUntraced(function* (
  options: Parameters<typeof makeEmbeddedClient>[0],
  setTimer: Backend["setTimer"]
) {
  const { embedded } = yield* makeEmbeddedClient({ ...options, historyMs: Number.POSITIVE_INFINITY })
  const [part] = embedded.parts
  const { backend, storeId } = yield* inProcessBackend(part, setTimer)
  const front = makeFront(backend, { apiVersion: "V2" })
  front.intercept(splitting(front))

  const { batchScanRegions, clusterId, previousRegion, region, regionById, scanRegions } = part.pd
  const { allStores, store, timestamp, timestampAtOnce } = part.pd
  const leader = { channel: channelTo(front, undefined), clusterId, header: pdpb.RequestHeader.create({ clusterId }) }
  const connection = {
    times: { attemptMs: 3_000 },
    clusterId: () => clusterId,
    current: () => leader,
    leader: () => Effect.succeed(leader),
    lose: () => {},
    hasSeveral: () => false,
    addresses: () => ["in process"]
  }
  const plain: PdClient = {
    ...(yield* pdClientOver(connection as never, { timeoutMs: 0, refusedMs: 0 })),
    ...{
      region,
      previousRegion,
      regionById,
      scanRegions,
      batchScanRegions,
      store,
      allStores,
      timestamp,
      timestampAtOnce
    }
  }
  const pd = forServers(plain, { known: () => kind, learn: () => Effect.succeed(kind) })

  const makeStores = Effect.fnUntraced(function* () {
    const channel = channelTo(front, storeId)
    const defer = (task: () => void) => void setImmediate(task)
    const links = new StoreLinks({ storeId, address: "in process" }, [channel], {
      defer,
      batchMax: 128,
      drains: false,
      openChannel: Effect.succeed(channel)
    })
    yield* Effect.addFinalizer(() => Effect.sync(() => links.close()))
    return {
      connected: () => links.direct,
      resolve: (_, done) => done(Result.succeed(links.direct)),
      suspect: () => {},
      stats: () => ({ openRequests: links.openRequests, lookUps: 0 })
    } satisfies Stores
  })
  return { clients: yield* makeClients({ pd, makeStores, ...formOf(part), options }), front, embedded }
})
