/** A part of the store of another process, as clients use it. */
import { GrpcCode, GrpcError, notConnected } from "@reefkv/grpc"
import { cdcpb, concatBytes, decode, encode, type StoreId, tikvpb } from "@reefkv/wire"
import { Effect, Result } from "effect"
import { toBytes } from "../../Bytes.ts"
import { KvError } from "../../KvError.ts"
import type { PdClient } from "../../pd/PdClient.ts"
import type { Lane } from "../../store/BatchLane.ts"
import type { OpenFeed, StoreCall } from "../../store/StoreCall.ts"
import type { StoreConnection } from "../../store/Stores.ts"
import type { StorePart } from "../StorePart.ts"
import { type AskPd, forwardedPd } from "./forwardedPd.ts"
import { Kind } from "./Link.ts"
import { decodeJson, encodeJson, type Welcome } from "./messages.ts"
import { type Owner, ownerLost, refusalOf } from "./Owner.ts"

const lostError = (mayHaveRun: boolean): GrpcError =>
  new GrpcError({ code: GrpcCode.unavailable, message: mayHaveRun ? ownerLost : `${notConnected}: ${ownerLost}` })

const laneOf = (owner: Owner, part: number): Lane => ({
  send: (ticket) => {
    const body = encode(tikvpb.BatchCommandsRequest_Request, { cmd: ticket.request })
    ticket.id = owner.ask(Kind.batched, part, body, {
      onReply: (reply) => ticket.waiter?.onReply(decode(tikvpb.BatchCommandsResponse_Response, reply).cmd),
      onFailure: (failure) => ticket.waiter?.onLost(refusalOf(failure), false),
      onLost: (mayHaveRun) => ticket.waiter?.onLost(lostError(mayHaveRun), mayHaveRun)
    })
  },
  withdraw: (ticket) => {
    ticket.waiter = undefined
    return owner.forget(ticket.id)
  },
  get heard() {
    return owner.heard
  }
})

const callOf =
  (owner: Owner, part: number): StoreCall =>
  (method, request) =>
    Effect.callback((resume) => {
      const body = concatBytes(toBytes(`${method.path}\n`), encode(method.request, request))
      const id = owner.ask(Kind.unary, part, body, {
        onReply: (reply) => resume(Effect.succeed(decode(method.response, reply))),
        onFailure: (failure) => resume(Effect.fail(refusalOf(failure))),
        onLost: (mayHaveRun) => resume(Effect.fail(lostError(mayHaveRun)))
      })
      return Effect.sync(() => owner.forget(id))
    })

const feedOf =
  (owner: Owner, part: number): OpenFeed =>
  (listener) => {
    let isOpen = true
    let id = 0
    const end = (error: GrpcError | undefined): void => {
      if (!isOpen) return
      isOpen = false
      owner.forget(id)
      owner.send(Kind.feedCancel, part, id, new Uint8Array())
      listener.ended(error)
    }
    id = owner.open({
      onReply: (event) => listener.message(decode(cdcpb.ChangeDataEvent, event)),
      onFailure: ({ message }) => end(new GrpcError({ code: GrpcCode.resourceExhausted, message })),
      onLost: () => end(lostError(true))
    })
    return {
      write: (request) => {
        if (isOpen) owner.send(Kind.feed, part, id, encode(cdcpb.ChangeDataRequest, request))
        return true
      },
      cancel: () => end(undefined)
    }
  }

const pdOf = (owner: Owner, part: number, clusterId: bigint): PdClient => {
  const ask: AskPd = (method, args) =>
    Effect.callback((resume) => {
      const id = owner.ask(Kind.scheduler, part, encodeJson([method, args]), {
        onReply: (reply) => resume(Effect.succeed(decodeJson(reply))),
        onFailure: (failure) => resume(Effect.fail(new KvError(failure))),
        onLost: () => resume(Effect.fail(new KvError({ reason: "unavailable", message: ownerLost })))
      })
      return Effect.sync(() => owner.forget(id))
    })
  // An owner that is stopped answers nothing, and only the other way has a deadline.
  return forwardedPd(clusterId, ask, (_, onFail) => onFail())
}

export const ownersParts = (owner: Owner, { parts, pid }: Welcome): ReadonlyArray<StorePart> =>
  parts.map(({ apiVersion, clusterId, storeId }, part) => {
    const lane = laneOf(owner, part)
    const connection: StoreConnection = {
      storeId,
      address: `process ${pid}`,
      call: callOf(owner, part),
      feed: feedOf(owner, part),
      lane: () => lane
    }
    const find = (id: StoreId): StoreConnection | undefined => (id === storeId ? connection : undefined)
    return {
      apiVersion,
      pd: pdOf(owner, part, clusterId),
      stores: {
        connected: find,
        resolve: (id, done) => done(Result.succeed(find(id))),
        suspect: () => {},
        stats: () => ({ openRequests: owner.openRequests, lookUps: 0 })
      }
    }
  })
