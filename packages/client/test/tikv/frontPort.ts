/** Puts the front before the cluster on which the server's tests replay recordings. It has no sockets, and runs on virtual time. */
import { GrpcError } from "@reefkv/rpc"
import { composeTimestamp, decode, encode } from "@reefkv/wire"
import { Clock, Effect, FiberSet } from "effect"
import { Port } from "../../../server/test/recorded/Port.ts"
import { type Backend, methods } from "./Behaviour.ts"
import { makeFront } from "./Front.ts"
import { openCall } from "./openCall.ts"

export const frontPort = Effect.fnUntraced(function* (cluster: Port) {
  const clock = yield* Clock.Clock
  const fork = yield* FiberSet.makeRuntime()
  const open: Backend["open"] = (listener, { method }) => {
    const binding = cluster.bindings.get(method.path)
    const write = (bytes: Uint8Array): boolean => {
      listener.message(decode(method.response, bytes.slice()))
      return true
    }
    const fail = (code: number, message: string) => listener.ended(new GrpcError({ code, message }))
    const sink = { write, send: write, fail, end: () => listener.ended(undefined) }
    const call = { path: method.path, peer: "front", metadata: () => undefined }
    const inbound =
      binding.kind === "bidi" ? binding.start(sink, { pause: () => {}, resume: () => {} }, call) : undefined
    const cancel = () => inbound?.cancelled()
    const send = (bytes: Uint8Array) => (inbound ? inbound.message(bytes) : binding.start(bytes, sink, call))
    return { write: (request) => send(encode(method.request, request)), cancel, end: cancel }
  }
  const backend: Backend = {
    open,
    call: (request, call) => new Promise((message, ended) => open({ message, ended }, call).write(request)),
    fetch: () => Promise.reject(new Error("this cluster has no HTTP API")),
    timestamp: async () => composeTimestamp(clock.currentTimeMillisUnsafe(), 0),
    setTimer: (ms, ring) => {
      const timer = fork(Effect.map(Effect.sleep(ms), ring))
      return () => timer.interruptUnsafe()
    }
  }
  const front = makeFront(backend, {})
  const bindings = Object.values(methods).map((method) => ({
    path: method.path,
    kind: "bidi",
    start: (sink, _, { metadata }) => {
      const message = (reply: object) => sink.write(encode(method.response, reply))
      const ended = (error?: GrpcError) => error && sink.fail(error.code)
      const { cancel, write } = openCall(front, { message, ended }, method, undefined, metadata("features"))
      return { message: (bytes: Uint8Array) => write(decode(method.request, bytes)), cancelled: cancel }
    }
  }))
  return new Port(bindings)
})
