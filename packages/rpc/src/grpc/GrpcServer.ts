/**
 * A gRPC server over HTTP/2. `http2/` implements HTTP/2, `Calls.ts` accepts calls and `ServerCall.ts` runs one. This
 * file owns the connections and the stop of the server.
 *
 * States: open (accepts connections) → stopping (no new connections or calls; handlers are notified and finish) →
 * closed. Closing the scope stops the server; after `graceMs` it closes the remaining connections.
 *
 * Pings are answered and not counted, so a client is never disconnected for sending too many.
 */
import { createServer, type Server as NetServer, Socket } from "node:net"
import type { Duplex } from "node:stream"
import { DescriptorRoom } from "@reefkv/base"
import { Memory, processReplies, type ReplyMemory } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import type { Binding, Call } from "./Binding.ts"
import { Calls } from "./Calls.ts"
import { ListenError } from "./GrpcStatus.ts"
import { Http2Session } from "./http2/Http2Session.ts"
import { kernelQueueOf } from "./kernelQueue.ts"
import { certificateNameOf } from "./tls/certificateName.ts"
import { isOfDeno } from "./userAgent.ts"

const MIB = 1024 * 1024

/** The largest request that is accepted; larger than any raft entry, snapshot chunk or batch that our stores send. */
export const RECEIVE_BYTES_MAX = 64 * MIB
/** The most open calls of one connection; a client waits before it opens more, as HTTP/2 demands. */
const CONCURRENT_STREAMS_MAX = 100_000

/**
 * The most bytes that all calls together may buffer for requests whose handler has not started. Beyond this, a request
 * that needs more memory fails. Without this limit a client could begin a large request on each of its streams.
 */
const HELD_BYTES_MAX = 1024 * MIB
/**
 * A connection is closed if the client has not sent its HTTP/2 preface and settings within this time. On a server with
 * access rules, a client without a certificate must also have made an accepted call by then.
 */
const GREETING_MS = 10_000

export interface GrpcServerOptions {
  readonly bindings: ReadonlyArray<Binding>
  /**
   * How long open calls may take to finish after the scope is closed. A function is evaluated when the scope closes.
   */
  readonly graceMs: number | (() => number)
  readonly receiveBytesMax?: number
  readonly heldBytesMax?: number
  /** The memory budget for replies. Default: the process's shared budget. */
  readonly replies?: ReplyMemory
  readonly greetingMs?: number
  /**
   * Returns why the client of a call is not accepted, or undefined if it is accepted. A refused call fails with
   * UNAUTHENTICATED. The check runs before the request is read, so that the server buffers nothing for unknown clients.
   */
  readonly refusalOf?: ((call: Call) => string | undefined) | undefined
}

export interface Address {
  readonly host: string
  readonly port: number
}

/** The kernel probes a connection without traffic for this long, and closes it if the client does not respond. */
const TCP_KEEPALIVE_MS = 60_000
/**
 * How long clients get to close their connections after the last call, before the server closes them. Until then, a
 * client's write does not fail. A client that acts later must read before it writes (afterInput.ts in the package `client`).
 */
const CLOSE_MS = 1_000

export interface GrpcServerService {
  /** Takes over a connection whose first unread bytes are the HTTP/2 preface. The server closes it when it stops. */
  accept(connection: Duplex): void
  /** Listens on an address until the scope closes; port 0 lets the system choose. */
  listen(host: string, port: number): Effect.Effect<Address, ListenError, Scope.Scope>
  /** For metrics and tests. */
  stats(): GrpcServerStats
}

/** The resources that the server holds at the moment. Without clients, all values are 0. */
export interface GrpcServerStats {
  /** The calls that have not yet ended with a gRPC status. */
  readonly openCalls: number
  /** HTTP/2 streams of open calls, and those whose responses have not been sent completely. */
  readonly openStreams: number
  /** Streams with data that does not fit the client's flow-control windows yet. */
  readonly waitingStreams: number
  readonly connections: number
  /** The bytes that the server holds for incomplete requests and unread responses. */
  readonly heldBytes: number
}

export const makeGrpcServer = Effect.fnUntraced(function* (
  options: GrpcServerOptions
): Effect.fn.Return<GrpcServerService, never, Scope.Scope> {
  const { greetingMs = GREETING_MS, heldBytesMax = HELD_BYTES_MAX, receiveBytesMax = RECEIVE_BYTES_MAX } = options
  const calls = new Calls(options.bindings, receiveBytesMax, heldBytesMax, options.refusalOf)
  const replies = options.replies ?? processReplies(yield* Memory)
  const run = Effect.runForkWith(yield* Effect.context())
  const warn = (line: string): void => void run(Effect.logWarning(line))
  const sessions = new Map<Http2Session, Duplex>()
  /**
   * Whether a session gets a GOAWAY when the server stops. The first request decides this, because its user agent
   * identifies Deno (userAgent.ts). A session without any request needs no GOAWAY.
   */
  const getsGoAway = new WeakMap<Http2Session, boolean>()
  let onNoSession = (): void => {}

  const accept = (connection: Duplex): void => {
    if (calls.stopping) {
      connection.destroy()
      return
    }
    // Detects a client whose machine died without closing the connection.
    if (connection instanceof Socket) connection.setKeepAlive(true, TCP_KEEPALIVE_MS)
    // Ignore errors such as a reset by the client: the `close` event follows, and cleans up the connection and its
    // calls.
    connection.on("error", () => {})
    const address = connection instanceof Socket ? `${connection.remoteAddress}:${connection.remotePort}` : "unknown"
    const peer = {
      address,
      certificateName: certificateNameOf(connection),
      isAccepted: false,
      replies: replies.client(address, warn),
      kernelQueue: () => kernelQueueOf(connection)
    }
    const isKnown = (): boolean =>
      options.refusalOf === undefined || peer.certificateName !== undefined || peer.isAccepted
    const session: Http2Session = new Http2Session(
      connection,
      {
        request: (stream, headers) => {
          if (!getsGoAway.has(session)) getsGoAway.set(session, !isOfDeno(headers))
          calls.open(stream, headers, peer)
        },
        closed: () => {
          clearTimeout(greeting)
          sessions.delete(session)
          if (sessions.size === 0) onNoSession()
        }
      },
      { streamsMax: CONCURRENT_STREAMS_MAX }
    )
    const greeting = setTimeout(() => {
      if (!session.isGreeted || !isKnown()) connection.destroy()
    }, greetingMs)
    sessions.set(session, connection)
  }

  const finishCalls = Effect.callback<void>((resume) => calls.stop(() => resume(Effect.void)))
  // Send GOAWAY only after the last call: clients on Bun fail their open calls when they receive it.
  const closeConnections = Effect.callback<void>((resume) => {
    onNoSession = () => resume(Effect.void)
    if (sessions.size === 0) onNoSession()
    for (const session of sessions.keys()) {
      if (getsGoAway.get(session) === true) session.goAway()
      session.end()
    }
  })
  yield* Effect.addFinalizer(() =>
    finishCalls.pipe(
      Effect.timeoutOption(typeof options.graceMs === "number" ? options.graceMs : options.graceMs()),
      Effect.andThen(closeConnections.pipe(Effect.timeoutOption(CLOSE_MS))),
      Effect.andThen(
        Effect.sync(() => {
          for (const connection of sessions.values()) connection.destroy()
        })
      )
    )
  )
  return {
    accept,
    listen: (host, port) => listenTcp(host, port, accept),
    stats: () => {
      let openStreams = 0
      let waitingStreams = 0
      for (const session of sessions.keys()) {
        openStreams += session.openStreams
        waitingStreams += session.waitingStreams
      }
      return {
        openCalls: calls.openCount,
        openStreams,
        waitingStreams,
        connections: sessions.size,
        heldBytes: calls.heldBytes + calls.unsentBytes
      }
    }
  }
})

/**
 * Accepts TCP connections on an address until the scope closes. Accepted connections belong to `onConnection`, and stay
 * open.
 */
export const listenTcp = Effect.fnUntraced(function* (
  host: string,
  port: number,
  onConnection: (socket: Socket) => void
): Effect.fn.Return<Address, ListenError, Scope.Scope> {
  const listening = yield* Effect.acquireRelease(
    Effect.callback<NetServer, ListenError>((resume) => {
      const room = new DescriptorRoom()
      const net = createServer({ noDelay: true }, (socket) =>
        room.admits(socket) ? onConnection(socket) : socket.destroy()
      )
      net.once("error", (error: NodeJS.ErrnoException) =>
        resume(Effect.fail(listenError(`${host}:${port}`, error, "this machine has no such address")))
      )
      net.listen({ host, port }, () => {
        net.removeAllListeners("error")
        // A failed accept (for example too many open files) loses one connection; the listener continues.
        net.on("error", () => {})
        resume(Effect.succeed(net))
      })
    }),
    (net) => Effect.sync(() => net.close())
  )
  const bound = listening.address()
  if (bound === null || typeof bound === "string") throw new Error("a TCP listener without host and port")
  return { host, port: bound.port }
})

/**
 * Converts a socket error into a ListenError. `whyNoAddress` is the explanation to show if the host is not an address
 * of this machine.
 */
export const listenError = (address: string, error: NodeJS.ErrnoException, whyNoAddress: string): ListenError => {
  const make = (reason: ListenError["reason"], why: string) =>
    new ListenError({ reason, address, message: `cannot listen on ${address}: ${why}` })
  switch (error.code) {
    case "EADDRINUSE":
      return make("in-use", "the port is in use; stop the other process or choose another port")
    case "EACCES":
    case "EPERM":
      return make("not-permitted", "permission denied; choose a port above 1023")
    case "EADDRNOTAVAIL":
    case "ENOTFOUND":
      return make("no-such-address", whyNoAddress)
    default:
      return make("io", error.message)
  }
}
