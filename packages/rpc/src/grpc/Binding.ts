/**
 * The handlers of a gRPC server, independent of the HTTP/2 implementation.
 *
 * A handler works with messages: `unary`, `serverStream`, `clientStream` and `bidi` connect it to a method of
 * `@reefkv/wire`. The result is a Binding, the same handler over bytes. For each call the server guarantees:
 *
 * - `start` is called exactly once, and requests arrive in order;
 * - `halfClosed` is called at most once, after the last request;
 * - `cancelled` is called at most once, and only if the handler has not ended the call: the client cancelled it or
 *   disconnected, a request was invalid, or the server is stopping and the handler has no `stopping`. No other method
 *   is called after it.
 *
 * A handler must not throw for an invalid request; it fails the call.
 */

import type { ReplyAccount } from "@reefkv/wire"
import { type Codec, decode, encodeBorrowed, type Method, WireError } from "@reefkv/wire"
import { GrpcCode } from "./GrpcStatus.ts"

/** The properties of a call other than its messages. */
export interface Call {
  /** `/package.Service/Method`. */
  readonly path: string
  /** The address of the client, for log messages. */
  readonly peer: string
  /** The same object for all calls of one connection. */
  readonly connection?: object
  /** The common name in the client's certificate, if it has one that the CA has signed. */
  readonly certificateName: string | undefined
  /** The first text value of a request header, by its lower-case name. */
  metadata(name: string): string | undefined
  /** The deadline from `grpc-timeout`, in milliseconds since the epoch; undefined if the client did not set one. */
  readonly deadlineEpochMs: number | undefined
  /**
   * The call's account in the memory budget for replies. The server charges unsent responses to it. A handler reserves
   * memory here before it builds a large response, and charges the responses that it queues itself.
   */
  readonly replies?: ReplyAccount | undefined
}

/** Answers a call with a single response. Only the first call of `send` or `fail` has an effect. */
export interface Reply<Response> {
  send(response: Response): void
  /** `code` is one of GrpcCode, other than ok. `notStarted` tells the client that the request has had no effect. */
  fail(code: number, message: string, notStarted?: boolean): void
}

/** Sends the responses of a stream. After `end`, `fail` or a cancelled call, all methods do nothing. */
export interface Sink<Response> {
  /**
   * Sends a response. Returns false if the transport's buffer is full; wait for `writable` before sending more, if
   * possible.
   */
  write(response: Response): boolean
  end(): void
  fail(code: number, message: string): void
}

/**
 * Pauses and resumes the requests of a stream. While it is paused, the client can send only as much as fits the
 * flow-control window.
 */
export interface Flow {
  pause(): void
  resume(): void
  /** Registers the one listener that is called whenever bytes of a request arrive, also within a message. */
  watchBytes?(onBytes: () => void): void
}

/** Receives the requests of a stream. */
export interface Inbound<Request> {
  message(request: Request): void
  /** The client sends no further requests. */
  halfClosed(): void
  /** The call ended without this handler ending it (see the header comment); a response can no longer be sent. */
  cancelled(): void
  /** The transport's buffer has space again, after `Sink.write` returned false. */
  writable?(): void
  /**
   * The server is stopping: the handler must end the call once it has answered all accepted requests. A handler without
   * this method gets `cancelled`, and the call fails with UNAVAILABLE.
   */
  stopping?(): void
}

/** Notifications for a handler with a single request; all are optional. */
export interface Outbound {
  cancelled?(): void
  writable?(): void
  stopping?(): void
}

interface BindingOf<Kind extends string, Start> {
  readonly kind: Kind
  readonly path: string
  readonly start: Start
  /** The largest request message of this method. It overrides the server's limit. */
  readonly receiveBytesMax?: number
}

/** A handler over encoded messages. */
export type Binding =
  | BindingOf<"unary", (request: Uint8Array, reply: Reply<Uint8Array>, call: Call) => Outbound | undefined>
  | BindingOf<"serverStream", (request: Uint8Array, sink: Sink<Uint8Array>, call: Call) => Outbound | undefined>
  | BindingOf<"clientStream", (reply: Reply<Uint8Array>, flow: Flow, call: Call) => Inbound<Uint8Array>>
  | BindingOf<"bidi", (sink: Sink<Uint8Array>, flow: Flow, call: Call) => Inbound<Uint8Array>>

type OneToOne<Request, Response> = Method<Request, Response> & {
  readonly requestStream: false
  readonly responseStream: false
}
type OneToMany<Request, Response> = Method<Request, Response> & {
  readonly requestStream: false
  readonly responseStream: true
}
type ManyToOne<Request, Response> = Method<Request, Response> & {
  readonly requestStream: true
  readonly responseStream: false
}
type ManyToMany<Request, Response> = Method<Request, Response> & {
  readonly requestStream: true
  readonly responseStream: true
}

/** One request, one response. The handler may call `reply` later. */
export const unary = <Request, Response>(
  method: OneToOne<Request, Response>,
  handler: (request: Request, reply: Reply<Response>, call: Call) => Outbound | undefined | void
): Binding => ({
  kind: "unary",
  path: method.path,
  start: (bytes, reply, call) => {
    const request = decodeOr(method.request, bytes, reply)
    if (request === undefined) return undefined
    return handler(request, encodingReply(method.response, reply), call) ?? undefined
  }
})

/** One request, many responses. */
export const serverStream = <Request, Response>(
  method: OneToMany<Request, Response>,
  handler: (request: Request, sink: Sink<Response>, call: Call) => Outbound | undefined | void
): Binding => ({
  kind: "serverStream",
  path: method.path,
  start: (bytes, sink, call) => {
    const request = decodeOr(method.request, bytes, sink)
    if (request === undefined) return undefined
    return handler(request, encodingSink(method.response, sink), call) ?? undefined
  }
})

/** Many requests, one response. */
export const clientStream = <Request, Response>(
  method: ManyToOne<Request, Response>,
  handler: (reply: Reply<Response>, flow: Flow, call: Call) => Inbound<Request>
): Extract<Binding, { readonly kind: "clientStream" }> => ({
  kind: "clientStream",
  path: method.path,
  start: (reply, flow, call) =>
    decodingInbound(method.request, reply, handler(encodingReply(method.response, reply), flow, call))
})

/** Many requests and many responses, in any order. The handler ends the call, normally after `halfClosed`. */
export const bidi = <Request, Response>(
  method: ManyToMany<Request, Response>,
  handler: (sink: Sink<Response>, flow: Flow, call: Call) => Inbound<Request>
): Binding => ({
  kind: "bidi",
  path: method.path,
  start: (sink, flow, call) =>
    decodingInbound(method.request, sink, handler(encodingSink(method.response, sink), flow, call))
})

interface CanFail {
  fail(code: number, message: string): void
}

/**
 * The most nested messages, strings and byte fields in one request. Without this limit, a request of 64 MiB could hold
 * 33 million empty fields, which take gigabytes once decoded.
 */
const REQUEST_PARTS_MAX = 2 ** 21

/** Decodes the request. If it is invalid, fails the call and returns undefined. */
const decodeOr = <T>(codec: Codec<T>, bytes: Uint8Array, call: CanFail): T | undefined => {
  try {
    return decode(codec, bytes, REQUEST_PARTS_MAX)
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    call.fail(GrpcCode.invalidArgument, `cannot decode the request: ${error.message}`)
    return undefined
  }
}

/**
 * Encodes the response into a shared buffer, so the result must be sent at once. If the response is too large, or a
 * number does not fit its field, fails the call and returns undefined.
 */
const encodeOr = <T>(codec: Codec<T>, message: T, call: CanFail): Uint8Array | undefined => {
  try {
    return encodeBorrowed(codec, message)
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    call.fail(GrpcCode.internal, `cannot encode the response: ${error.message}`)
    return undefined
  }
}

const encodingReply = <T>(codec: Codec<T>, reply: Reply<Uint8Array>): Reply<T> => ({
  send: (response) => {
    const bytes = encodeOr(codec, response, reply)
    if (bytes !== undefined) reply.send(bytes)
  },
  fail: (code, message, notStarted) => reply.fail(code, message, notStarted)
})

const encodingSink = <T>(codec: Codec<T>, sink: Sink<Uint8Array>): Sink<T> => ({
  write: (response) => {
    const bytes = encodeOr(codec, response, sink)
    return bytes === undefined ? true : sink.write(bytes)
  },
  end: () => sink.end(),
  fail: (code, message) => sink.fail(code, message)
})

const decodingInbound = <T>(codec: Codec<T>, call: CanFail, inbound: Inbound<T>): Inbound<Uint8Array> => {
  // An invalid request ends the call. Skipping it would assign later responses to the wrong requests.
  let broken = false
  return {
    message: (bytes) => {
      if (broken) return
      const request = decodeOr(codec, bytes, call)
      if (request !== undefined) return inbound.message(request)
      broken = true
      inbound.cancelled()
    },
    halfClosed: () => {
      if (!broken) inbound.halfClosed()
    },
    cancelled: () => {
      if (!broken) inbound.cancelled()
    },
    writable: () => {
      if (!broken) inbound.writable?.()
    },
    ...(inbound.stopping === undefined
      ? {}
      : {
          stopping: () => {
            if (!broken) inbound.stopping?.()
          }
        })
  }
}
