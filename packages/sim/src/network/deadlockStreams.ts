/**
 * Simulates `deadlock.Deadlock/Detect`, the streams on which stores report lock waits to the store that detects
 * deadlocks. Each message is an RPC call, and a stream ends when a message is lost.
 *
 * Unlike on a real stream, messages can overtake each other. The detector may then remember a wait after it has ended,
 * and report a deadlock that no longer exists.
 */
import { type Binding, GrpcCode, GrpcError, type Inbound, type RequestStream, type StreamListener } from "@reefkv/rpc"
import type { ConnectToStore } from "@reefkv/server"
import { decode, EMPTY, encode, type Method } from "@reefkv/wire"
import { Effect } from "effect"
import type { Host } from "../world/Host.ts"
import type { Handler } from "./Rpc.ts"
import type { StoreNetwork } from "./storeTransport.ts"

const messageTimeoutMs = 400
const isOver = Uint8Array.of(1)
const broken = new GrpcError({ code: GrpcCode.unavailable, message: "the connection broke" })

/** The client side: opens streams from a store that reports its lock waits. */
export const connectOver =
  (host: Host, { hostOf, nextStreamId, rpc }: StoreNetwork): ConnectToStore =>
  (storeId) =>
    Effect.gen(function* () {
      const to = hostOf(storeId)
      if (to === undefined) return yield* broken
      return {
        bidi: <Request, Response>(
          method: Method<Request, Response>,
          listener: StreamListener<Response>
        ): RequestStream<Request> => {
          const id = nextStreamId()
          let isOpen = true
          const end = (error: GrpcError | undefined): void => {
            if (!isOpen) return
            isOpen = false
            listener.ended(error)
          }
          rpc.serve(host, {
            deadlock: (_from, bytes, reply) => {
              reply(EMPTY)
              if (isOpen && idOf(bytes) === id) listener.message(decode(method.response, bytes.subarray(idBytes)))
            }
          })
          return {
            write: (request) => {
              if (!isOpen) return true
              rpc.call(host, to, "detect", withId(id, encode(method.request, request)), messageTimeoutMs, (answer) => {
                if (answer._tag !== "Answered" || answer.bytes.length > 0) end(broken)
              })
              return true
            },
            end: () => {},
            cancel: () => end(broken),
            pause: () => {},
            resume: () => {}
          }
        }
      }
    })

/** The server side: the RPC handlers of the store that detects deadlocks. */
export const detectHandlers = (
  host: Host,
  { rpc }: StoreNetwork,
  binding: Binding
): Readonly<Record<string, Handler>> => {
  if (binding.kind !== "bidi") throw new Error(`${binding.path} is not a stream`)
  /** The newest stream of each host. */
  const streams = new Map<Host, { readonly id: number; readonly inbound: Inbound<Uint8Array> }>()
  const open = (from: Host, id: number) => {
    streams.get(from)?.inbound.cancelled()
    const end = (): void => {
      if (streams.get(from)?.id === id) streams.delete(from)
    }
    const sink = {
      write: (bytes: Uint8Array) => {
        rpc.call(host, from, "deadlock", withId(id, bytes), messageTimeoutMs, () => {})
        return true
      },
      end,
      fail: end
    }
    const call = {
      path: binding.path,
      peer: from.name,
      certificateName: undefined,
      metadata: () => undefined,
      deadlineEpochMs: undefined
    }
    const stream = { id, inbound: binding.start(sink, { pause: () => {}, resume: () => {} }, call) }
    streams.set(from, stream)
    return stream
  }
  return {
    detect: (from, bytes, reply) => {
      const id = idOf(bytes)
      const known = streams.get(from)
      if (known !== undefined && known.id > id) {
        reply(isOver)
        return
      }
      const { inbound } = known?.id === id ? known : open(from, id)
      inbound.message(bytes.subarray(idBytes))
      reply(streams.has(from) ? EMPTY : isOver)
    }
  }
}

const idBytes = 4
const idOf = (bytes: Uint8Array): number => new DataView(bytes.buffer, bytes.byteOffset).getUint32(0)
const withId = (id: number, body: Uint8Array): Uint8Array => {
  const bytes = new Uint8Array(idBytes + body.length)
  new DataView(bytes.buffer).setUint32(0, id)
  bytes.set(body, idBytes)
  return bytes
}
