/**
 * Runs the client of packages/client over the simulated network. The scheduler and the stores are other hosts, and messages
 * between them are kvproto's bytes. The client gets the same errors as over gRPC when a host refuses a connection, when a
 * connection breaks and when no answer arrives.
 */

import {
  type BatchedReply,
  type BatchedRequest,
  type ClientOptions,
  type KvError,
  type Lane,
  makeClients,
  makeRouting,
  makeTxnClient,
  type PdClient,
  pdClientOver,
  type RawClientService,
  type Routing,
  rawClientOver,
  type StoreCall,
  type StoreConnection,
  type Stores,
  type Ticket,
  type TxnClientService
} from "@reefkv/client"
import { GrpcCode, GrpcError, notConnected } from "@reefkv/rpc"
import { everyCommand } from "@reefkv/storage"
import {
  decode,
  encode,
  KEYSPACE_ID_NONE,
  type KeyCodec,
  kvrpcpb,
  makeKeyCodec,
  STORE_FEATURES,
  type StoreId
} from "@reefkv/wire"
import { Effect, Result, type Scope } from "effect"
import type { Host } from "../world/Host.ts"
import { feedOver } from "./feedStreams.ts"
import { connectToPd, type PdPorts } from "./pdChannel.ts"
import type { Rpc } from "./Rpc.ts"

export interface ClientWires {
  /** The client runs on this host. */
  readonly host: Host
  readonly scheduler: PdPorts
  readonly rpc: Rpc
  readonly hostOf: (storeId: StoreId) => Host | undefined
  /** See `feedOver`. */
  readonly hasFullFeed?: boolean
  readonly feedLostMs?: number | undefined
  readonly tap?: WireTap
}

/** Observes the storage commands of a client, so that a workload can inject faults into specific commands. */
export interface WireTap {
  /** It is called before the request is sent. */
  onRequest(request: BatchedRequest): void
  /** If it returns true, the request is sent only when the tap calls `send`, in an event of the client's host. */
  postpones(request: BatchedRequest, send: () => void): boolean
  /** If it returns true, the connection breaks instead of delivering the reply. */
  loses(request: BatchedRequest, reply: BatchedReply): boolean
}

export interface SimClient extends Routing {
  readonly raw: RawClientService
  readonly stores: Stores
}

export const makeSimClient = (
  wires: ClientWires,
  options: Partial<ClientOptions>
): Effect.Effect<SimClient, KvError, Scope.Scope> => {
  const stores = makeStores(wires)
  return Effect.map(makeSimRouting(wires, stores, makeKeyCodec("V1", "raw"), options), (made) => ({
    ...made,
    raw: rawClientOver(made),
    stores
  }))
}

/** Creates a transactional client. The stores must have the API version `api`. */
export const makeSimTxnClient = (
  wires: ClientWires,
  options: Partial<ClientOptions>,
  api: "V1" | "DUAL" = "V1"
): Effect.Effect<TxnClientService, KvError, Scope.Scope> =>
  Effect.flatMap(makeSimRouting(wires, makeStores(wires), makeKeyCodec(api, "txn"), options), (routing) =>
    makeTxnClient(routing, { pd: routing.pd, keyspaceId: undefined })
  )

/**
 * Creates only the routing layer, for a workload that builds transactional requests itself. The stores must have API
 * version V1.
 */
export const makeSimTxnRouting = (
  wires: ClientWires,
  options: Partial<ClientOptions>
): Effect.Effect<Routing, KvError, Scope.Scope> =>
  makeSimRouting(wires, makeStores(wires), makeKeyCodec("V1", "txn"), options)

/**
 * Creates the raw client and the transactional client, as `connect` does. The stores must have the API version DUAL.
 */
export const makeSimClients = (wires: ClientWires, options: Partial<ClientOptions>) =>
  Effect.flatMap(makePd(wires), (pd) =>
    makeClients({
      pd,
      makeStores: () => Effect.succeed(makeStores(wires)),
      rawCodec: makeKeyCodec("DUAL", "raw"),
      txnCodec: makeKeyCodec("DUAL", "txn"),
      sharesRegions: false,
      context,
      options
    })
  )

const makeSimRouting = (
  wires: ClientWires,
  stores: Stores,
  codec: KeyCodec,
  options: Partial<ClientOptions>
): Effect.Effect<Routing, KvError, Scope.Scope> =>
  Effect.flatMap(makePd(wires), (pd) =>
    makeRouting({
      pd,
      makeStores: () => Effect.succeed(stores),
      codec,
      context,
      options
    })
  )

const context = {
  apiVersion: kvrpcpb.APIVersion.V1,
  keyspace: { case: "keyspaceId", value: KEYSPACE_ID_NONE },
  keyspaceName: "",
  // Stores do not check the cluster id of a request.
  clusterId: 0n
} as const

/**
 * Creates the scheduler client. It is given the cluster id in advance, so it does not wait for the scheduler before its
 * first call.
 */
const makePd = ({ host, rpc, scheduler }: ClientWires): Effect.Effect<PdClient, KvError, Scope.Scope> =>
  Effect.flatMap(connectToPd(host, scheduler, rpc, scheduler.clusterId), (connection) => {
    if (scheduler.clusterId === undefined)
      throw new Error(`a client on ${host.name} starts before its cluster is founded`)
    return pdClientOver(connection, { timeoutMs: 0, refusedMs: 0 })
  })

const makeStores = (wires: ClientWires): Stores => {
  const connections = new Map<StoreId, StoreConnection>()
  const connect = (storeId: StoreId): StoreConnection | undefined => {
    const known = connections.get(storeId)
    if (known !== undefined) return known
    const store = wires.hostOf(storeId)
    if (store === undefined) return undefined
    const lane = new SimLane(wires, store)
    const connection = {
      storeId,
      address: store.name,
      call: callTo(wires, store),
      feed: feedOver(wires.host, store, wires.rpc, wires.hasFullFeed ?? false, wires.feedLostMs),
      lane: () => lane
    }
    connections.set(storeId, connection)
    return connection
  }
  return {
    connected: connect,
    resolve: (id, done) => done(Result.succeed(connect(id))),
    // The address of a simulated store never changes.
    suspect: () => {},
    stats: () => ({ openRequests: 0, lookUps: 0 })
  }
}

const unavailable = (message: string): GrpcError => new GrpcError({ code: GrpcCode.unavailable, message })
/**
 * The error for a refused connection. It has the message of grpc-js, from which the dispatcher concludes that nothing
 * was sent.
 */
const refused = unavailable(notConnected)
const broken = unavailable("the connection broke")

const callTo =
  ({ host, rpc }: ClientWires, store: Host): StoreCall =>
  (method, request, timeoutMs) =>
    Effect.flatMap(
      Effect.suspend(() => rpc.ask(host, store, method.path, encode(method.request, request), timeoutMs)),
      (end) => {
        if (end._tag === "Answered") return Effect.succeed(decode(method.response, end.bytes))
        return Effect.fail(end._tag === "Refused" ? refused : broken)
      }
    )

/**
 * The timeout of a simulated call. It is longer than the dispatcher's attempt timeout, so the dispatcher cancels the
 * call first.
 */
const answerMaxMs = 60_000

/** Sends each request as a unary call of its method, not on a BatchCommands stream. */
class SimLane implements Lane {
  /**
   * The features that the store has announced. As on a real stream, each reply updates the features, and a broken
   * connection clears them.
   */
  features = STORE_FEATURES
  private readonly wires: ClientWires
  private readonly store: Host
  private readonly cancels = new Map<Ticket, () => void>()

  constructor(wires: ClientWires, store: Host) {
    this.wires = wires
    this.store = store
    this.updateFeatures({ isConnected: store.isUp })
  }

  private updateFeatures({ isConnected }: { readonly isConnected: boolean }): void {
    const announced = this.wires.rpc.features.get(this.store)?.()
    if (announced !== undefined) this.features = isConnected ? announced : 0
  }

  send(ticket: Ticket): void {
    const nothingToCancel = (): void => {}
    const sendLater = (): void => {
      if (this.cancels.get(ticket) === nothingToCancel) this.sendNow(ticket)
    }
    if (this.wires.tap?.postpones(ticket.request, sendLater) === true) this.cancels.set(ticket, nothingToCancel)
    else this.sendNow(ticket)
  }

  private sendNow(ticket: Ticket): void {
    const { host, rpc, tap } = this.wires
    tap?.onRequest(ticket.request)
    const member = members.get(ticket.request.case)
    if (member === undefined) throw new Error(`no storage command serves ${ticket.request.case}`)
    const bytes = member.encode(ticket.request)
    const cancel = rpc.call(host, this.store, member.path, bytes, answerMaxMs, (end) => {
      this.cancels.delete(ticket)
      const reply = end._tag === "Answered" ? member.decode(end.bytes) : undefined
      const isConnected = reply !== undefined && tap?.loses(ticket.request, reply) !== true
      this.updateFeatures({ isConnected })
      if (isConnected) ticket.waiter?.onReply(reply)
      else if (end._tag === "Refused") ticket.waiter?.onLost(refused, false)
      else ticket.waiter?.onLost(broken, true)
    })
    this.cancels.set(ticket, cancel)
  }

  withdraw(ticket: Ticket): boolean {
    ticket.waiter = undefined
    this.cancels.get(ticket)?.()
    return this.cancels.delete(ticket)
  }
}

/** Encodes a member of BatchCommands as a unary request, and decodes the reply. */
interface Member {
  readonly path: string
  readonly encode: (request: BatchedRequest) => Uint8Array
  readonly decode: (bytes: Uint8Array) => BatchedReply
}

const members: ReadonlyMap<string, Member> = new Map(
  everyCommand<ReadonlyArray<readonly [string, Member]>>(({ method }, batch) => {
    if (batch === undefined) return []
    const encodeMember = (request: BatchedRequest): Uint8Array => {
      const inside = batch.requestOf(request)
      if (inside === undefined) throw new Error(`${batch.case} was given ${request.case}`)
      return encode(method.request, inside)
    }
    const decodeMember = (bytes: Uint8Array): BatchedReply => batch.replyWith(decode(method.response, bytes))
    return [[batch.case, { path: method.path, encode: encodeMember, decode: decodeMember }]]
  }).flat()
)
