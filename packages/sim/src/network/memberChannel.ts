/**
 * The calls to a member of a group besides PD's (pdChannel.ts): those between members, and etcd's. Their streams are as
 * reliable as real ones: the messages are numbered, and a lost one breaks the stream.
 */
import { type Binding, type GrpcChannel, GrpcCode, GrpcError, type Inbound } from "@reefkv/grpc"
import { FORWARDED_HEADER, type Peers } from "@reefkv/server/parts"
import { EMPTY, encode, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { Host } from "../world/Host.ts"
import { markOfText } from "../world/Trace.ts"
import { callOf, flow, hostAt, isOfPd, pdChannel, pdHandlers, readAnswer, sinkTo } from "./pdChannel.ts"
import type { Handler, Rpc } from "./Rpc.ts"

const broken = new GrpcError({ code: GrpcCode.unavailable, message: "the connection broke" })
const cancelled = new GrpcError({ code: GrpcCode.cancelled, message: "cancelled by the client" })

/** In place of a message's number. */
const cancelling = 0xffff_ffff
const headBytes = 8

const sendNumbered = (
  rpc: Rpc,
  from: Host,
  to: Host,
  method: string,
  head: readonly [number, number],
  body = EMPTY
) => {
  const bytes = new Uint8Array(headBytes + body.length)
  const view = new DataView(bytes.buffer)
  view.setUint32(0, head[0])
  view.setUint32(4, head[1])
  bytes.set(body, headBytes)
  rpc.send({ from, to, method, bytes, label: method, mark: markOfText(method), kind: "stream" })
}
const readNumbered = (bytes: Uint8Array) => {
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  return { id: view.getUint32(0), number: view.getUint32(4), body: bytes.subarray(headBytes) }
}

const notCarried = (): never => {
  throw new Error("the simulated network carries only unary and bidirectional calls to a scheduler")
}

export const memberChannel = (host: Host, member: Host, rpc: Rpc): GrpcChannel => ({
  ...pdChannel(host, member, rpc),
  openCalls: notCarried,
  serverStream: notCarried,
  clientStream: notCarried,
  bidi: (method, listener) => {
    const id = rpc.nextStreamId()
    let sent = 0
    let received = 0
    let isOpen = true
    const end = (error: GrpcError): void => {
      if (!isOpen) return
      isOpen = false
      sendNumbered(rpc, host, member, `${method.path} stream`, [id, cancelling])
      listener.ended(error)
    }
    rpc.serve(host, {
      [`stream ${id}`]: (_from, bytes) => {
        const { body, number } = readNumbered(bytes)
        const answer = number === received++ ? readAnswer(method, body) : broken
        if (answer instanceof GrpcError) end(answer)
        else if (isOpen) listener.message(answer)
      }
    })
    return {
      write: (request) => {
        const body = encode(method.request, request)
        if (isOpen) sendNumbered(rpc, host, member, `${method.path} stream`, [id, sent++], body)
        return true
      },
      end: () => end(cancelled),
      cancel: () => end(cancelled),
      ...flow
    }
  }
})

/** The links of the member on `host` to the other members. */
export const peersOver = (host: Host, members: ReadonlyArray<Host>, rpc: Rpc): Peers => {
  const channelTo = (address: string) => memberChannel(host, hostAt(members, address), rpc)
  const { Hello, Join } = services.Group.methods
  return {
    channelTo: (address) => Effect.sync(() => channelTo(address)),
    hello: (address, request, timeoutMs) => channelTo(address).unary(Hello, request, { timeoutMs }),
    join: (address, request, timeoutMs) => channelTo(address).unary(Join, request, { timeoutMs })
  }
}

/** The handlers of a member's host, for one incarnation. Raft's messages take another way: storeTransport.ts. */
export const memberHandlers = (
  host: Host,
  members: ReadonlyArray<Host>,
  bindings: ReadonlyArray<Binding>,
  rpc: Rpc
): Readonly<Record<string, Handler>> => {
  const handlers = { ...pdHandlers(host, bindings, rpc) }
  for (const binding of bindings) {
    const { path } = binding
    if (isOfPd(path)) continue
    // Frames have no headers. A member calls these methods only to forward them.
    const callFrom = (from: Host) => ({
      ...callOf(binding, from),
      metadata: (name: string) => (name === FORWARDED_HEADER && members.includes(from) ? "1" : undefined)
    })
    if (binding.kind === "unary") {
      handlers[path] = (from, bytes, reply) => void binding.start(bytes, sinkTo(host, path, reply), callFrom(from))
    } else if (binding.kind === "bidi") {
      const streams = new Map<number, { inbound: Inbound<Uint8Array> | undefined; received: number; sent: number }>()
      handlers[`${path} stream`] = (from, bytes) => {
        const { body, id, number } = readNumbered(bytes)
        const stream = streams.get(id) ?? { inbound: undefined, received: 0, sent: 0 }
        if (stream.received === cancelling) return
        streams.set(id, stream)
        const sink = sinkTo(host, path, (answer) => {
          if (stream.received === cancelling) return
          if (answer[0] !== GrpcCode.ok) stream.received = cancelling
          sendNumbered(rpc, host, from, `stream ${id}`, [id, stream.sent++], answer)
        })
        if (number === stream.received++) {
          stream.inbound ??= binding.start(sink, flow, callFrom(from))
          if (stream.received !== cancelling) stream.inbound.message(body)
        } else {
          sink.fail(broken.code, broken.message)
          stream.inbound?.cancelled()
        }
      }
    }
  }
  return handlers
}
