/**
 * A gRPC client: one channel to one address. Calls take a method of `@reefkv/wire`, and every failure is a GrpcError.
 * The channel connects on the first call, and again after a loss or when its host name has moved to another address.
 * Closing its scope cancels all open calls, and later ones fail. It uses TLS if `Security` has certificates, and sends
 * its token with each call over TLS, but never without TLS.
 *
 * Streams are plain objects with callbacks, because the store's loop and the heartbeats write to them synchronously.
 * Unary calls are Effects; interrupting one cancels the call.
 */

import type { Socket } from "node:net"
import * as grpc from "@grpc/grpc-js"
import { decode, encode, type Method, WireError } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import { connectWith, targetOf } from "./connectWith.ts"
import { makeCredentials } from "./credentials.ts"
import { codeTrailer, notStartedTrailer } from "./drain.ts"
import { GrpcCode, GrpcError, notConnected } from "./GrpcStatus.ts"
import { Keepalive, probePath } from "./Keepalive.ts"
import { Dialer } from "./names/Dialer.ts"
import { Sockets } from "./Sockets.ts"
import { connectionProblem } from "./tls/connectionProblem.ts"
import { Security } from "./tls/Tls.ts"
import { headerOfToken, type TokenSource, tokenHeader } from "./tls/TokenSource.ts"
import { userAgent } from "./userAgent.ts"

export interface GrpcChannelOptions {
  /**
   * How long a server that has accepted the connection may take for the handshake, before a new connection is opened.
   * Default 5 s.
   */
  readonly handshakeTimeoutMs?: number
  /** The first pause between two attempts to connect; it grows up to `reconnectBackoffMaxMs`. */
  readonly reconnectBackoffMs?: number
  readonly reconnectBackoffMaxMs?: number
  /** While calls are open, a connection without traffic for this long gets a ping. If undefined, no pings are sent. */
  readonly keepaliveMs?: number
  readonly keepaliveTimeoutMs?: number
  /**
   * Returns how much longer callers will wait for responses that only the current connection can deliver. An
   * unresponsive connection is kept open for that long.
   */
  readonly awaitedMs?: () => number
  /**
   * Whether the connection keeps the process alive. Default true. If false, not even an open call keeps the process
   * alive.
   */
  readonly keepsProcess?: boolean
}

export interface CallOptions {
  readonly timeoutMs?: number
  readonly headers?: { readonly [name: string]: string }
}

/**
 * Receives the responses of a stream. `ended` is called exactly once, after all other callbacks; its argument is
 * undefined for status OK.
 */
export interface StreamListener<Response> {
  message(response: Response): void
  ended(error: GrpcError | undefined): void
  /** The buffer has space again, after `write` returned false. */
  writable?(): void
}

export interface RequestStream<Request> {
  /**
   * Sends a request. Returns false if the buffer is full; wait for `writable` before sending more. Does nothing after
   * the end of the stream.
   */
  write(request: Request): boolean
  /** Ends the requests; the server may still send responses. */
  end(): void
  /** Cancels the call; `ended` is then called with CANCELLED. */
  cancel(): void
  /** Pauses and resumes the responses. The last few responses arrive with the status, even during a pause. */
  pause(): void
  resume(): void
}

export interface GrpcChannel {
  readonly address: string
  /** The number of calls of all kinds that have not ended. */
  openCalls(): number
  /**
   * Fails the calls that still wait for a TCP connection, with `notStarted` set. An existing connection and its calls
   * are not affected.
   */
  giveUpConnecting?(): void
  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options?: CallOptions
  ): Effect.Effect<Response, GrpcError>
  /** Opens a stream of any kind: on the wire, a one-way stream is a bidirectional one with a single message. */
  bidi<Request, Response>(
    method: Method<Request, Response>,
    listener: StreamListener<Response>,
    options?: CallOptions
  ): RequestStream<Request>
}

const passBytes = (bytes: Uint8Array): Buffer =>
  Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
const takeBytes = (bytes: Buffer): Uint8Array => bytes
/**
 * Limits grpc-js's retry buffer for one call. grpc-js keeps sent messages until the first response arrives, even if
 * retries are disabled, and a stream of heartbeats may never get a response.
 */
const sentBytesMax = 64 * 1024

/**
 * The channel's flow-control window, large enough for several blocks of a backup. A server has to copy the data that
 * exceeds the window, and wait before it sends that data.
 */
export const channelWindowBytes = 8 * 1024 * 1024

/** `10.0.0.1:20160` → `10.0.0.1`, `[::1]:20160` → `::1`. */
const hostOf = (address: string): string => address.replace(/:\d+$/, "").replace(/^\[|\]$/g, "")
const portOf = (address: string): number => Number(/:(\d+)$/.exec(address)?.[1])

/**
 * The timeout of the probe that checks whether a server still answers at its old IP address, after its host name has
 * moved to a new address.
 */
const movedProbeMs = 1_000

/** `address` is `host:port`. Never fails: if the address cannot be reached, the calls fail with UNAVAILABLE. */
export const makeGrpcChannel = Effect.fnUntraced(function* (
  address: string,
  options: GrpcChannelOptions = {}
): Effect.fn.Return<GrpcChannel, never, Scope.Scope> {
  const { tls, token: given } = yield* Security
  const token = tls === undefined ? undefined : given
  const isConnecting = (): boolean => client.getChannel().getConnectivityState(false) !== grpc.connectivityState.READY
  const sockets = new Sockets(isConnecting, options.handshakeTimeoutMs)
  const { awaitedMs, keepaliveMs, keepaliveTimeoutMs = 20_000 } = options
  const probe = (done: (isAnswered: boolean) => void, timeoutMs = keepaliveTimeoutMs): void => {
    if (isClosed) return
    const deadline = deadlineOf({ timeoutMs })
    const call = client.makeUnaryRequest(probePath, passBytes, takeBytes, new Uint8Array(), deadline, (error) => {
      open.delete(call)
      done(error?.code !== GrpcCode.deadlineExceeded)
    })
    open.add(call)
  }
  const keepalive =
    awaitedMs === undefined || keepaliveMs === undefined
      ? undefined
      : new Keepalive({ awaitedMs, intervalMs: keepaliveMs, isInUse: () => open.size > 0 && !isConnecting(), probe })
  const onMoved = (socket: Socket): void => {
    if ((awaitedMs?.() ?? 0) <= 0) socket.destroy()
    else probe((isAnswered) => isAnswered || socket.destroy(), movedProbeMs)
  }
  const dialer = new Dialer(hostOf(address), portOf(address), onMoved)
  let isClosed = false
  const credentials = makeCredentials({
    host: hostOf(address),
    keepsProcess: options.keepsProcess ?? true,
    tls,
    onSocket: (socket) => {
      sockets.add(socket)
      keepalive?.watch(socket)
    }
  })
  const client: grpc.Client = yield* Effect.acquireRelease(
    Effect.sync(() =>
      connectWith(
        new grpc.Client(targetOf(address), credentials, {
          "grpc.primary_user_agent": userAgent,
          "grpc.default_authority": address,
          "grpc.max_receive_message_length": -1,
          "grpc.max_send_message_length": -1,
          "grpc.use_local_subchannel_pool": 1,
          "grpc.enable_channelz": 0,
          "grpc.enable_retries": 0,
          "grpc.per_rpc_retry_buffer_size": sentBytesMax,
          "grpc.enable_http_proxy": 0,
          // With the default window of 64 KB, a large response takes 50 % longer, because the server waits after each
          // piece.
          "grpc-node.flow_control_window": channelWindowBytes,
          "grpc.service_config_disable_resolution": 1,
          "grpc.initial_reconnect_backoff_ms": options.reconnectBackoffMs ?? 100,
          "grpc.max_reconnect_backoff_ms": options.reconnectBackoffMaxMs ?? 3_000,
          ...(keepaliveMs === undefined || keepalive !== undefined ? {} : { "grpc.keepalive_time_ms": keepaliveMs }),
          "grpc.keepalive_timeout_ms": keepaliveTimeoutMs
        }),
        () => dialer.dial()
      )
    ),
    (client) =>
      Effect.sync(() => {
        keepalive?.watch(undefined)
        sockets.close()
        dialer.close()
        client.close()
      })
  )
  // `client.close()` does not end its calls, so the channel keeps the open ones and cancels them.
  const open: OpenCalls = new Set()
  const errorsOfCall = () => errorsOf(tls !== undefined, token)
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      isClosed = true
      for (const call of [...open]) cancel(call)
    })
  )

  return {
    address,
    openCalls: () => open.size,
    giveUpConnecting: () => dialer.giveUp(),
    unary: (method, request, callOptions) =>
      Effect.callback((resume) => {
        const bytes = isClosed ? channelClosed() : encodeRequest(method, request)
        if (bytes instanceof GrpcError) return resume(Effect.fail(bytes))
        const errorOf = errorsOfCall()
        const call = client.makeUnaryRequest<Uint8Array, Uint8Array>(
          method.path,
          passBytes,
          takeBytes,
          bytes,
          metadataOf(callOptions, token),
          deadlineOf(callOptions),
          (error, response) => {
            open.delete(call)
            if (error !== null) resume(Effect.fail(errorOf(error)))
            else if (response === undefined) resume(Effect.fail(missingResponse(method)))
            else {
              const message = decodeResponse(method, response)
              resume(message instanceof GrpcError ? Effect.fail(message) : Effect.succeed(message))
            }
          }
        )
        open.add(call)
        return Effect.sync(() => cancel(call))
      }),
    bidi: (method, listener, callOptions) => {
      if (isClosed) return refusedStream(listener)
      const call = client.makeBidiStreamRequest<Uint8Array, Uint8Array>(
        method.path,
        passBytes,
        takeBytes,
        metadataOf(callOptions, token),
        deadlineOf(callOptions)
      )
      const over = listen(open, method, call, listener, errorsOfCall())
      return requestStream(method, call, over)
    }
  }
})

const channelClosed = (): GrpcError =>
  new GrpcError({ code: GrpcCode.cancelled, message: "the channel is closed", notStarted: true })

/**
 * Returns a stream that only reports that the channel is closed. A pending callback may open a stream just after the
 * channel has closed; grpc-js would then throw where no caller can catch the error.
 */
const refusedStream = (listener: Pick<StreamListener<unknown>, "ended">): RequestStream<unknown> => {
  setImmediate(() => listener.ended(channelClosed()))
  const ignore = (): void => {}
  return { write: () => true, end: ignore, cancel: ignore, pause: ignore, resume: ignore }
}

type OpenCalls = Set<{ cancel(): void }>

/**
 * Cancels a call, even if it began in the current event-loop tick. grpc-js opens a call's HTTP/2 stream a few
 * microtasks after the call begins, even if the call has been cancelled by then. The server would keep such a stream
 * for as long as the connection lasts. The second `cancel` resets that stream, and does nothing for other calls.
 */
const cancel = (call: { cancel(): void }): void => {
  call.cancel()
  setImmediate(() => call.cancel())
}

/** Passes the events of a call to its listener. Returns a function that tells whether the call has ended. */
const listen = <Request, Response>(
  open: OpenCalls,
  method: Method<Request, Response>,
  call: grpc.ClientDuplexStream<Uint8Array, Uint8Array>,
  listener: StreamListener<Response>,
  errorOf: ReturnType<typeof errorsOf>
): (() => boolean) => {
  let over = false
  const end = (error: GrpcError | undefined) => {
    if (over) return
    over = true
    open.delete(call)
    listener.ended(error)
  }
  open.add(call)
  call.on("data", (bytes: Uint8Array) => {
    if (over) return
    const message = decodeResponse(method, bytes)
    if (!(message instanceof GrpcError)) return listener.message(message)
    end(message)
    call.cancel()
  })
  // Ignore `error`, because every call also emits `status`. grpc-js delivers all remaining data before the status only
  // if the status is OK; see drain.ts.
  call.on("error", () => {})
  call.on("status", (status) => {
    // A paused call still buffers up to 16 responses. Each `read` emits one of them as `data`.
    if (status.code === GrpcCode.ok) while (!over && call.read() !== null);
    const code = Number(status.metadata.get(codeTrailer)[0] ?? status.code)
    end(code === GrpcCode.ok ? undefined : errorOf({ ...status, code }))
  })
  if (listener.writable !== undefined) call.on("drain", () => !over && listener.writable?.())
  return () => over
}

const requestStream = <Request, Response>(
  method: Method<Request, Response>,
  call: grpc.ClientDuplexStream<Uint8Array, Uint8Array>,
  over: () => boolean
): RequestStream<Request> => {
  let ended = false
  return {
    write: (request) => {
      if (ended || over()) return true
      const bytes = encodeRequest(method, request)
      if (!(bytes instanceof GrpcError)) return call.write(bytes)
      // A number does not fit its field, so the request cannot be sent. `ended` follows with CANCELLED.
      ended = true
      cancel(call)
      return true
    },
    end: () => {
      if (ended || over()) return
      ended = true
      call.end()
    },
    cancel: () => cancel(call),
    pause: () => void call.pause(),
    resume: () => void call.resume()
  }
}

const metadataOf = (options: CallOptions | undefined, token: TokenSource | undefined): grpc.Metadata => {
  const metadata = new grpc.Metadata()
  if (token !== undefined) metadata.set(tokenHeader, headerOfToken(token.current()))
  for (const [name, value] of Object.entries(options?.headers ?? {})) metadata.set(name, value)
  return metadata
}

const deadlineOf = (options: CallOptions | undefined): grpc.CallOptions =>
  options?.timeoutMs === undefined ? {} : { deadline: Date.now() + options.timeoutMs }

/**
 * Matches grpc-js's messages for REFUSED_STREAM, which means that the server has not processed the stream. Streams
 * above the last id of a GOAWAY end in the same way. Source: RFC 9113, 8.7.
 */
const streamRefused = /^Stream refused by server$|^Write error: .*NGHTTP2_REFUSED_STREAM$/

/**
 * Returns a function that converts the status of one call into a GrpcError. Call this in the event-loop tick in which
 * the call reads its token, because it records which token was sent.
 */
const errorsOf = (usesTls: boolean, token: TokenSource | undefined) => {
  const sent = token?.renewals?.() ?? 0
  return ({ code, details, metadata }: grpc.StatusObject): GrpcError => {
    if (code === GrpcCode.unauthenticated && token?.renewals !== undefined) {
      return new GrpcError({ code, message: details, tokenNumbers: { sent, latest: token.renewals() } })
    }
    if (metadata.get(notStartedTrailer).length > 0 || streamRefused.test(details)) {
      return new GrpcError({ code, message: details, notStarted: true })
    }
    if (!details.startsWith(notConnected)) return new GrpcError({ code, message: details })
    const problem = connectionProblem(details, usesTls)
    return new GrpcError({
      code,
      message: problem === undefined ? details : `${notConnected}: ${problem}`,
      notStarted: true
    })
  }
}

const missingResponse = (method: { readonly path: string }): GrpcError =>
  new GrpcError({ code: GrpcCode.internal, message: `${method.path} ended with OK but without a response` })

const encodeRequest = <Request, Response>(
  method: Method<Request, Response>,
  request: Request
): Uint8Array | GrpcError => {
  try {
    return encode(method.request, request)
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    return new GrpcError({ code: GrpcCode.internal, message: `cannot encode the request: ${error.message}` })
  }
}

const decodeResponse = <Request, Response>(
  method: Method<Request, Response>,
  bytes: Uint8Array
): Response | GrpcError => {
  try {
    return decode(method.response, bytes)
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    return new GrpcError({ code: GrpcCode.internal, message: `cannot decode the response: ${error.message}` })
  }
}
