/**
 * gRPC calls to the PD port over the simulated network. Both ends run production code: PdConnection with its leader
 * discovery, and the handlers of the port.
 *
 * A unary call is a call of Rpc with the method's name. Each message of a stream is a frame with the stream's id. Every
 * answer begins with a gRPC code. The code `ok` is followed by the response, and any other code by an error message.
 *
 * Simulated streams are less reliable than real streams: a single message can be lost or late, and a stream outlives a
 * restart of the scheduler. One simulated stream thus models a series of real streams that broke and were reopened.
 */
import {
  type Binding,
  type Call,
  defaultPdTimes,
  GrpcCode,
  GrpcError,
  type Inbound,
  makePdConnection,
  notConnected,
  type PdChannel,
  type PdTimes
} from "@reefkv/rpc"
import { type ClusterId, decode, EMPTY, encode, type Method, type pdpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { Host } from "../world/Host.ts"
import { markOfText } from "../world/Trace.ts"
import type { Handler, Headers, Reply, Rpc } from "./Rpc.ts"

export const simClusterId = 0xd00d_0000_0000_0077n
/**
 * Timeouts for connections to a single scheduler. Like the other times of a run, they are a tenth of the production
 * values.
 */
const times: PdTimes = { attemptMs: 300, patienceMs: 10, refreshMs: 1_000 }
/**
 * Timeouts for connections to a scheduler group. They are longer, because a simulated group's elections take a third of
 * the production time.
 */
const timesOfGroup: PdTimes = { attemptMs: 300, patienceMs: 30, refreshMs: 3_000 }

export const pdAddressOf = (scheduler: Host): string => `${scheduler.name}:2379`

export const hostAt = (schedulers: ReadonlyArray<Host>, address: string): Host => {
  const scheduler = schedulers.find((one) => pdAddressOf(one) === address)
  if (scheduler === undefined) throw new Error(`no simulated scheduler has the address ${address}`)
  return scheduler
}

export interface PdPorts {
  /** All hosts that can serve a PD port. */
  readonly hosts: ReadonlyArray<Host>
  /** The hosts with which stores and clients are configured. The remaining hosts are discovered at run time. */
  readonly endpoints: ReadonlyArray<Host>
  /** Undefined until a group is founded. */
  readonly clusterId: ClusterId | undefined
  readonly hasProductionTimes?: boolean
}

/** The connection of a store or a client on `host`. */
export const connectToPd = (
  host: Host,
  { endpoints, hasProductionTimes, hosts }: PdPorts,
  rpc: Rpc,
  clusterId?: ClusterId
) =>
  makePdConnection({
    clusterId,
    endpoints: endpoints.map(pdAddressOf),
    connect: (address) => Effect.sync(() => pdChannel(host, hostAt(hosts, address), rpc)),
    times: hasProductionTimes === true ? defaultPdTimes : hosts.length > 1 ? timesOfGroup : times
  })

const pdPrefix = "/pdpb.PD/"
export const isOfPd = (path: string): boolean => path.startsWith(pdPrefix)

const refused = new GrpcError({ code: GrpcCode.unavailable, message: notConnected })
const lost = new GrpcError({ code: GrpcCode.deadlineExceeded, message: "no answer" })
const cancelled = new GrpcError({ code: GrpcCode.cancelled, message: "cancelled by the client" })

const heartbeats = services.PD.methods.RegionHeartbeat.name
/**
 * Returns the trace label of a request. Scenarios recognize a region's heartbeats by the label `heartbeat <region id>`,
 * and operator steps by the label `step`.
 */
const labelOfRequest = (name: string, request: unknown): string =>
  name === heartbeats ? `heartbeat ${(request as pdpb.RegionHeartbeatRequest).region?.id}` : name
const labelOfResponse = (name: string): string => (name === heartbeats ? "step" : `${name} answer`)

/** The first byte of a stream's frame to the scheduler. */
const Sent = { message: 0, cancel: 1 } as const

export const pdChannel = (host: Host, scheduler: Host, rpc: Rpc): PdChannel => ({
  address: pdAddressOf(scheduler),
  unary: (method, request, { headers, timeoutMs = times.attemptMs } = {}) =>
    Effect.flatMap(
      Effect.suspend(() => {
        const name = isOfPd(method.path) ? method.name : method.path
        return rpc.ask(host, scheduler, name, encode(method.request, request), timeoutMs, headers)
      }),
      (end) => {
        if (end._tag !== "Answered") return Effect.fail(end._tag === "Refused" ? refused : lost)
        const answer = readAnswer(method, end.bytes)
        return answer instanceof GrpcError ? Effect.fail(answer) : Effect.succeed(answer)
      }
    ),
  bidi: (method, listener, { headers } = {}) => {
    const id = rpc.nextStreamId()
    const { generation } = host
    let isOpen = true
    const end = (error: GrpcError): void => {
      // A refusal can arrive after a restart of this host.
      if (!isOpen || host.generation !== generation) return
      isOpen = false
      listener.ended(error)
    }
    const send = (label: string, what: number, body: Uint8Array): void =>
      rpc.send({
        from: host,
        to: scheduler,
        method: `${method.name} stream`,
        bytes: framed(what, withId(id, body)),
        label,
        mark: markOfText(label),
        headers,
        kind: "stream",
        onRefused: () => end(refused)
      })
    rpc.serve(host, {
      [`stream ${id}`]: (_from, bytes) => {
        if (!isOpen) return
        const answer = readAnswer(method, bytes)
        if (answer instanceof GrpcError) end(answer)
        else listener.message(answer)
      }
    })
    const cancel = (): void => {
      if (isOpen) send(`${method.name} cancel`, Sent.cancel, EMPTY)
      end(cancelled)
    }
    return {
      write: (request) => {
        if (isOpen) send(labelOfRequest(method.name, request), Sent.message, encode(method.request, request))
        return true
      },
      end: cancel,
      cancel,
      pause: () => {},
      resume: () => {}
    }
  }
})

/** Returns the RPC handlers of the scheduler's host, which are valid until its process ends. */
export const pdHandlers = (
  host: Host,
  bindings: ReadonlyArray<Binding>,
  rpc: Rpc
): Readonly<Record<string, Handler>> => {
  const handlers: Record<string, Handler> = {}
  for (const binding of bindings) {
    if (!isOfPd(binding.path)) continue
    const name = binding.path.slice(pdPrefix.length)
    if (binding.kind === "unary") {
      handlers[name] = (from, bytes, reply, headers) =>
        void binding.start(bytes, sinkTo(host, name, reply), callOf(binding, from, headers))
    } else if (binding.kind === "bidi") {
      // Let a streaming method also be called like a unary method, as a stream with a single request.
      handlers[name] = (from, bytes, reply, headers) => {
        let isAnswered = false
        const sink = sinkTo(host, name, (answer) => {
          // Ignore an error that follows the response. The end of the leader's term can fail the stream after it has
          // answered.
          if (!isAnswered || answer[0] === GrpcCode.ok) reply(answer)
          isAnswered = true
        })
        const inbound = binding.start({ ...sink, end: () => {} }, flow, callOf(binding, from, headers))
        inbound.message(bytes)
        inbound.halfClosed()
      }
      handlers[`${name} stream`] = streamHandler(host, name, binding, rpc)
    }
  }
  return handlers
}

const streamHandler = (host: Host, name: string, binding: Extract<Binding, { kind: "bidi" }>, rpc: Rpc): Handler => {
  /**
   * The streams, keyed by id. An ended stream answers each further message with another end frame, in case the first
   * was lost.
   */
  const streams = new Map<number, Inbound<Uint8Array> | "ended">()
  const label = labelOfResponse(name)
  const mark = markOfText(label)
  return (from, frame, _reply, headers) => {
    const id = new DataView(frame.buffer, frame.byteOffset).getUint32(1)
    const known = streams.get(id)
    if (frame[0] === Sent.cancel) {
      streams.set(id, "ended")
      if (known !== "ended") known?.cancelled()
      return
    }
    const sink = sinkTo(host, name, (bytes) => {
      if (bytes[0] !== GrpcCode.ok) streams.set(id, "ended")
      rpc.send({ from: host, to: from, method: `stream ${id}`, bytes, label, mark, kind: "call" })
    })
    if (known === "ended") return sink.end()
    const inbound = known ?? binding.start(sink, flow, callOf(binding, from, headers))
    // `start` may already have ended the stream, as it does on a member that is not the leader.
    if (streams.get(id) === "ended") return
    streams.set(id, inbound)
    inbound.message(frame.subarray(1 + idBytes))
  }
}

export const sinkTo = (host: Host, name: string, reply: Reply) => {
  const fail = (code: number, message: string): void => {
    if (code === GrpcCode.internal) host.world.fail(`the scheduler failed in ${name}: ${message}`)
    reply(framed(code, new TextEncoder().encode(message)))
  }
  const write = (response: Uint8Array): boolean => {
    reply(framed(GrpcCode.ok, response))
    return true
  }
  return { send: write, write, fail, end: () => fail(GrpcCode.unavailable, "the stream has ended") }
}

export const flow = { pause: () => {}, resume: () => {} }
export const callOf = ({ path }: Binding, from: Host, headers: Headers): Call => ({
  path,
  peer: from.name,
  certificateName: undefined,
  metadata: (name) => headers?.[name],
  deadlineEpochMs: undefined
})

export const readAnswer = <Request, Response>(
  method: Method<Request, Response>,
  bytes: Uint8Array
): Response | GrpcError =>
  bytes[0] === GrpcCode.ok
    ? decode(method.response, bytes.subarray(1))
    : new GrpcError({ code: bytes[0]!, message: new TextDecoder().decode(bytes.subarray(1)) })

const framed = (first: number, body: Uint8Array): Uint8Array => {
  const bytes = new Uint8Array(1 + body.length)
  bytes[0] = first
  bytes.set(body, 1)
  return bytes
}

const idBytes = 4
const withId = (id: number, body: Uint8Array): Uint8Array => {
  const bytes = new Uint8Array(idBytes + body.length)
  new DataView(bytes.buffer).setUint32(0, id)
  bytes.set(body, idBytes)
  return bytes
}
