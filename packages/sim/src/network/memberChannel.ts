/**
 * Simulates the calls to a scheduler group member that pdChannel.ts does not cover: the etcd API, and calls between
 * members. These streams are as reliable as real streams: the messages are numbered, and a lost message breaks the
 * stream.
 */
import { type Binding, type GrpcChannel, GrpcCode, GrpcError, type Inbound } from "@reefkv/rpc"
import type { Peers } from "@reefkv/server"
import { EMPTY, encode, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { Host } from "../world/Host.ts"
import { markOfText } from "../world/Trace.ts"
import { callOf, flow, hostAt, isOfPd, pdChannel, pdHandlers, readAnswer, sinkTo } from "./pdChannel.ts"
import type { Handler, Headers, Rpc } from "./Rpc.ts"

const broken = new GrpcError({ code: GrpcCode.unavailable, message: "the connection broke" })
const cancelled = new GrpcError({ code: GrpcCode.cancelled, message: "cancelled by the client" })

/** Special values of the message number that signal a cancellation or a half-close of the stream. */
const cancelling = 0xffff_ffff
const halfClosing = cancelling - 1
const headBytes = 8

const numbered = (id: number, number: number, body = EMPTY): Uint8Array => {
  const bytes = new Uint8Array(headBytes + body.length)
  const view = new DataView(bytes.buffer)
  view.setUint32(0, id)
  view.setUint32(4, number)
  bytes.set(body, headBytes)
  return bytes
}
const sender = (rpc: Rpc, from: Host, to: Host, method: string, headers?: Headers) => {
  const mark = markOfText(method)
  return (bytes: Uint8Array): void =>
    rpc.send({ from, to, method, bytes, headers, label: method, mark, kind: "stream" })
}
const readNumbered = (bytes: Uint8Array) => {
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  return { id: view.getUint32(0), number: view.getUint32(4), body: bytes.subarray(headBytes) }
}

const notCounted = (): never => {
  throw new Error("the simulated network does not count the open calls to a scheduler")
}

export const memberChannel = (host: Host, member: Host, rpc: Rpc): GrpcChannel => ({
  ...pdChannel(host, member, rpc),
  openCalls: notCounted,
  bidi: (method, listener, options) => {
    const id = rpc.nextStreamId()
    const send = sender(rpc, host, member, `${method.path} stream`, options?.headers)
    let sent = 0
    let received = 0
    let isOpen = true
    const end = (error: GrpcError): void => {
      if (!isOpen) return
      isOpen = false
      send(numbered(id, cancelling))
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
        if (isOpen) send(numbered(id, sent++, body))
        return true
      },
      end: () => send(numbered(id, halfClosing)),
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

/**
 * Returns the RPC handlers of a member's host, which are valid until its process ends. Raft messages use
 * storeTransport.ts instead.
 */
export const memberHandlers = (
  host: Host,
  bindings: ReadonlyArray<Binding>,
  rpc: Rpc
): Readonly<Record<string, Handler>> => {
  const handlers = { ...pdHandlers(host, bindings, rpc) }
  for (const binding of bindings) {
    const { path } = binding
    if (binding.kind === "unary" && !isOfPd(path)) {
      handlers[path] = (from, bytes, reply, headers) =>
        void binding.start(bytes, sinkTo(host, path, reply), callOf(binding, from, headers))
    } else if (binding.kind === "bidi") {
      const streams = new Map<number, { inbound: Inbound<Uint8Array> | undefined; received: number; sent: number }>()
      handlers[`${path} stream`] = (from, bytes, _reply, headers) => {
        const { body, id, number } = readNumbered(bytes)
        const stream = streams.get(id) ?? { inbound: undefined, received: 0, sent: 0 }
        if (stream.received === cancelling) return
        streams.set(id, stream)
        const sink = sinkTo(host, path, (answer) => {
          if (stream.received === cancelling) return
          if (answer[0] !== GrpcCode.ok) stream.received = cancelling
          sender(rpc, host, from, `stream ${id}`)(numbered(id, stream.sent++, answer))
        })
        if (number === halfClosing) stream.inbound?.halfClosed()
        else if (number === stream.received++) {
          stream.inbound ??= binding.start(sink, flow, callOf(binding, from, headers))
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
