/** Both ends of raft traffic on real sockets: a fake receiving store, and a transport that sends to it. */
import { Router, type RouterService, SchedulerClient, type SchedulerClientService } from "@reefkv/core"
import { type Binding, clientStream, type Flow, type Inbound, makeGrpcServer, type Reply } from "@reefkv/rpc"
import { schedulerError } from "@reefkv/scheduler"
import { eraftpb, metapb, raft_serverpb } from "@reefkv/wire"
import { Context, Effect, Exit, Scope } from "effect"
import { type GrpcTransportOptions, type GrpcTransportService, make } from "../../src/store/transport/GrpcTransport.ts"
import { isSealed, sealedBatchRaft, sealedSnapshot } from "../../src/store/transport/raftSeal.ts"
import { within } from "../pd/rawClient.ts"

export const message = (index: number, dataBytes = 0, toStoreId = 2): raft_serverpb.RaftMessage =>
  raft_serverpb.RaftMessage.create({
    regionId: 1,
    fromPeer: metapb.Peer.create({ id: 11, storeId: 1 }),
    toPeer: metapb.Peer.create({ id: 12, storeId: toStoreId }),
    regionEpoch: { confVer: 1, version: 1 },
    message: eraftpb.Message.create({
      msgType: eraftpb.MessageType.MsgAppend,
      index,
      entries: dataBytes === 0 ? [] : [eraftpb.Entry.create({ index: index + 1, data: new Uint8Array(dataBytes) })]
    })
  })

export const indexOf = (received: raft_serverpb.RaftMessage): number => received.message?.index ?? -1

/** The messages that a receiving store got, and its behaviour. */
export interface Receiver {
  /** One element for each frame. */
  readonly frames: Array<ReadonlyArray<raft_serverpb.RaftMessage>>
  /** The number of open streams. */
  streams: number
  /** Must be set before a stream opens: the store then reads nothing until `release`. */
  held: boolean
  readonly flows: Array<Flow>
  /** Whether each stream has checksums, in the order in which the streams were opened. */
  readonly sealed: Array<boolean>
  /** Ends all streams, like a store with another id. */
  refuseAll(): void
  readonly address: string
  readonly port: number
  close(): Promise<void>
}

export const makeReceiver = async (
  port = 0,
  snapshot?: (reply: Reply<raft_serverpb.Done>, flow: Flow) => Inbound<raft_serverpb.SnapshotChunk>
): Promise<Receiver> => {
  const frames: Array<ReadonlyArray<raft_serverpb.RaftMessage>> = []
  const flows: Array<Flow> = []
  const sealed: Array<boolean> = []
  const replies = new Set<Reply<raft_serverpb.Done>>()
  const state = { streams: 0, held: false }
  const bindings: Array<Binding> = [
    clientStream(sealedBatchRaft, (reply, flow, call) => {
      state.streams++
      sealed.push(isSealed(call))
      flows.push(flow)
      replies.add(reply)
      if (state.held) flow.pause()
      const gone = () => {
        state.streams--
        replies.delete(reply)
      }
      return {
        message: (frame) => void frames.push(frame.msgs),
        // Bun's HTTP/2 client half-closes a stream before it resets it, so a cancelled stream may appear as either.
        halfClosed: () => {
          gone()
          reply.send({})
        },
        cancelled: gone
      }
    })
  ]
  if (snapshot !== undefined) bindings.push(clientStream(sealedSnapshot, snapshot))
  const scope = Scope.makeUnsafe()
  const address = await Effect.runPromise(
    Scope.provide(
      Effect.gen(function* () {
        const server = yield* makeGrpcServer({ bindings, graceMs: 100 })
        return yield* server.listen("127.0.0.1", port)
      }),
      scope
    )
  )
  return {
    frames,
    flows,
    sealed,
    get streams() {
      return state.streams
    },
    get held() {
      return state.held
    },
    set held(held: boolean) {
      state.held = held
    },
    refuseAll: () => {
      for (const reply of replies) reply.fail(9, "store not match")
      replies.clear()
    },
    address: `127.0.0.1:${address.port}`,
    port: address.port,
    close: () => within("close the receiver", Effect.runPromise(Scope.close(scope, Exit.void)))
  }
}

/** The addresses that the scheduler returns, and the requested store ids. */
export interface Addresses {
  readonly of: Map<number, metapb.Store>
  /** The scheduler does not answer. */
  away: boolean
  asked: number
}

export interface Sender {
  readonly transport: GrpcTransportService
  readonly addresses: Addresses
  /** The store ids of which the Router was notified, in order. */
  readonly unreachable: Array<number>
  close(): Promise<void>
}

export const makeSender = async (
  stores: ReadonlyArray<readonly [number, string]>,
  options: GrpcTransportOptions = {},
  clusterId?: bigint
): Promise<Sender> => {
  const addresses: Addresses = {
    of: new Map(stores.map(([id, address]) => [id, metapb.Store.create({ id, address })])),
    away: false,
    asked: 0
  }
  const unreachable: Array<number> = []
  const scheduler: Pick<SchedulerClientService, "getStore"> = {
    getStore: (storeId) =>
      Effect.suspend(() => {
        addresses.asked++
        if (addresses.away) return Effect.fail(schedulerError("unavailable", "down"))
        const found = addresses.of.get(storeId)
        return found === undefined
          ? Effect.fail(schedulerError("notFound", `invalid store ID ${storeId}, not found`))
          : Effect.succeed(found)
      })
  }
  const router: Pick<RouterService, "onUnreachable" | "clusterId"> = {
    clusterId: () => clusterId,
    onUnreachable: (storeId) => void unreachable.push(storeId)
  }
  const scope = Scope.makeUnsafe()
  const context = Context.make(Router, router as RouterService).pipe(
    Context.add(SchedulerClient, scheduler as SchedulerClientService),
    Context.add(Scope.Scope, scope)
  )
  const transport = await Effect.runPromise(Effect.provideContext(make(options), context))
  return {
    transport,
    addresses,
    unreachable,
    close: () => within("close the transport", Effect.runPromise(Scope.close(scope, Exit.void)))
  }
}
