/**
 * A connection with one long stream of requests, for Raft messages and snapshots between stores. Each request is passed
 * to the socket before `write` returns, so the receiving store can process it while the sender writes its own log.
 * `GrpcChannel` would send the request some event-loop ticks later, and use several times the CPU time.
 *
 * The caller opens the socket, with or without TLS. Use `GrpcChannel` for all other calls.
 */
import type { Socket } from "node:net"
import type { Duplex } from "node:stream"
import { TLSSocket } from "node:tls"
import { decode, encodeBorrowed, type Method, WireError } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import { secure } from "./credentials.ts"
import type { RequestStream, StreamListener } from "./GrpcChannel.ts"
import { GrpcCode, GrpcError } from "./GrpcStatus.ts"
import { ClientSession, type ClientSessionOptions } from "./http2/ClientSession.ts"
import type { HeaderList } from "./http2/HpackDecoder.ts"
import { headerBlock } from "./http2/headerBlock.ts"
import { MessageReader } from "./MessageReader.ts"
import { connectTimeoutMs, Dialer } from "./names/Dialer.ts"
import { Security } from "./tls/Tls.ts"

/**
 * Opens a socket to an address. The returned socket must be ready for writing, so with TLS the handshake must be
 * complete. The socket is closed with the scope.
 */
export type Connect = (host: string, port: number) => Effect.Effect<Duplex, GrpcError, Scope.Scope>

/** Uses TLS if `Security` has certificates. The socket is closed when `host` has moved to another address. */
export const connectTcp: Connect = (host, port) =>
  Effect.acquireRelease(
    Effect.flatMap(Security, ({ tls }) =>
      Effect.callback<Duplex, GrpcError>((resume) => {
        const dialer = new Dialer(host, port, (moved) => moved.destroy())
        let socket: Socket | undefined
        const open = async (): Promise<Duplex> => {
          socket = await dialer.dial()
          if (tls === undefined) return socket
          const timer = setTimeout(() => socket?.destroy(), connectTimeoutMs).unref()
          return secure(socket, host, tls).finally(() => clearTimeout(timer))
        }
        const opened = open().then(
          (ready) => resume(Effect.succeed(ready)),
          ({ message }: Error) => {
            socket?.destroy()
            resume(Effect.fail(new GrpcError({ code: GrpcCode.unavailable, message: `${host}:${port}: ${message}` })))
          }
        )
        return Effect.sync(() => {
          dialer.close()
          socket?.destroy()
          // Destroy the socket again afterwards, because the dialer may have connected in this event-loop tick.
          void opened.then(() => socket?.destroy())
        })
      })
    ),
    (socket) => Effect.sync(() => void (socket.writableEnded || socket.destroy())),
    // Connecting must be interruptible, or closing the scope would wait for a host that does not answer.
    { interruptible: true }
  )

export interface RequestLinkOptions extends ClientSessionOptions {
  /** `host:port` of the server, for the request's headers. */
  readonly authority: string
  readonly headers?: { readonly [name: string]: string }
}

export interface RequestLink<Request> extends Pick<RequestStream<Request>, "write" | "end" | "cancel"> {
  /** Like `write`, for the next part of the bytes that `frameRequest` has returned. */
  writePart(bytes: Uint8Array): boolean
  /**
   * Calls back when the server has received everything that was written. Data that is still buffered because of flow
   * control is not included.
   */
  ping(onAnswer: () => void): void
}

/** Encodes a request with its gRPC length prefix. Throws WireError. */
export const frameRequest = <Request, Response>(method: Method<Request, Response>, request: Request): Uint8Array => {
  const body = encodeBorrowed(method.request, request)
  const head = Buffer.alloc(5)
  head.writeUInt32BE(body.length, 1)
  return Buffer.concat([head, body])
}

const noBytes = new Uint8Array(0)

/** The largest response; the methods of this link answer with an empty message. */
const responseBytesMax = 64 * 1024

/**
 * Starts the call on a connected socket. When the call ends, the connection is closed; when the connection closes, the
 * call ends.
 */
export const openRequestLink = <Request, Response>(
  socket: Duplex,
  method: Method<Request, Response>,
  listener: StreamListener<Response>,
  options: RequestLinkOptions
): RequestLink<Request> => {
  let ended = false
  const end = (error: GrpcError | undefined) => {
    if (ended) return
    ended = true
    listener.ended(error)
  }
  const fail = (code: number, message: string) => {
    end(new GrpcError({ code, message }))
    session.close(message)
  }
  const responses = new MessageReader(responseBytesMax)
  const receiver = {
    onMessage: (bytes: Uint8Array, compressed: boolean) => {
      if (ended) return
      if (compressed) {
        fail(GrpcCode.internal, "a compressed response, which the request does not allow")
        return
      }
      try {
        listener.message(decode(method.response, bytes))
      } catch (error) {
        if (!(error instanceof WireError)) throw error
        fail(GrpcCode.internal, `cannot decode the response: ${error.message}`)
      }
    },
    onTooLarge: (bytes: number) => fail(GrpcCode.resourceExhausted, `a response of ${bytes} bytes`)
  }
  const session = new ClientSession(
    socket,
    requestHeaders(method.path, socket instanceof TLSSocket ? "https" : "http", options),
    {
      headers: (headers) => {
        const status = statusOf(headers)
        if (status === undefined) return
        end(status === "ok" ? undefined : status)
        session.close("the call has ended")
      },
      data: (content) => responses.read(content, receiver),
      writable: () => {
        if (!ended) listener.writable?.()
      },
      closed: (why) => end(new GrpcError({ code: GrpcCode.unavailable, message: why }))
    },
    options
  )
  const head = Buffer.alloc(5)
  return {
    write: (request) => {
      if (ended) return true
      let bytes: Uint8Array
      try {
        bytes = encodeBorrowed(method.request, request)
      } catch (error) {
        if (!(error instanceof WireError)) throw error
        fail(GrpcCode.internal, `cannot encode the request: ${error.message}`)
        return true
      }
      head.writeUInt32BE(bytes.length, 1)
      const sent = session.stream.send(head, bytes)
      session.flush()
      return sent
    },
    writePart: (bytes) => {
      const sent = ended || session.stream.send(bytes, noBytes)
      // Flush only if the caller has to wait. A `ping` usually follows, and is sent in the same write as these bytes.
      if (!sent) session.flush()
      return sent
    },
    ping: (onAnswer) => session.ping(onAnswer),
    end: () => {
      session.stream.end()
      session.flush()
    },
    cancel: () => {
      end(new GrpcError({ code: GrpcCode.cancelled, message: "the call was cancelled" }))
      session.close("the call was cancelled")
    }
  }
}

const requestHeaders = (path: string, scheme: string, { authority, headers }: RequestLinkOptions): Uint8Array =>
  headerBlock([
    [":method", "POST"],
    [":scheme", scheme],
    [":path", path],
    [":authority", authority],
    ["content-type", "application/grpc"],
    ["te", "trailers"],
    ...Object.entries(headers ?? {})
  ])

/** Returns the call's result if these headers end the call, and undefined otherwise. */
const statusOf = (headers: HeaderList): "ok" | GrpcError | undefined => {
  const all = new Map(headers)
  const status = all.get("grpc-status")
  const http = all.get(":status")
  if (status === undefined) {
    return http === undefined || http === "200"
      ? undefined
      : new GrpcError({ code: GrpcCode.unavailable, message: `the server answered with HTTP status ${http}` })
  }
  return status === "0" ? "ok" : new GrpcError({ code: Number(status), message: messageOf(all.get("grpc-message")) })
}

const messageOf = (encoded: string | undefined): string => {
  try {
    return decodeURIComponent(encoded ?? "")
  } catch {
    return encoded ?? ""
  }
}
