/**
 * An HTTP/1.1 server for accepted sockets; handlers are Effects. It is made for small JSON and text messages. A body
 * above `HTTP_BODY_BYTES_MAX` gets status 413. A request gets 408 if it does not arrive within
 * `HTTP_REQUEST_DEADLINE_MS`, and 503 if it is not answered in that time. Idle connections are closed. Closing the
 * scope interrupts the handlers and closes the connections.
 *
 * A response can be a stream that stays open. If its client reads too slowly, the connection is closed, and the client
 * has to connect again.
 *
 * Unsent responses count against the process's memory budget for replies. A large response to a GET is discarded if it
 * exceeds the budget, and the handler runs again when memory is available.
 *
 * An unknown client, or a web page under an unknown host name, is refused before its body is received, and its
 * connection is closed.
 */
import { createServer, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from "node:http"
import type { Socket } from "node:net"
import { hostname } from "node:os"
import { certificateNameOf, Security } from "@reefkv/rpc"
import {
  isPageOfUnknownHost,
  Memory,
  messageOf,
  type PacedWriter,
  processReplies,
  type ReplyMemory,
  type Reservation,
  SMALL_REPLY_BYTES,
  type WaitEnd,
  waitersText
} from "@reefkv/wire"
import { Cause, Effect, Exit, FiberSet, type Scope } from "effect"
import type { Caller } from "../access/Clients.ts"
import { HttpReplies } from "./HttpReplies.ts"
import { parseTarget } from "./requestTarget.ts"

export const HTTP_BODY_BYTES_MAX = 1024 * 1024
const HTTP_REQUEST_DEADLINE_MS = 60_000
/**
 * A stream is closed if, at the next write, its client has left more than this many bytes unread. The size of the
 * longest write so far is allowed in addition, because a slow connection needs time for the first message, which can
 * hold the state of a large cluster.
 */
export const HTTP_STREAM_UNREAD_BYTES_MAX = 4 * 1024 * 1024
/** A connection without a complete request head is closed after this time, even if it sends a byte now and then. */
const HTTP_IDLE_MS = 120_000
/**
 * On a port with access rules, a connection without a certificate is closed unless it sends an accepted request within
 * this time.
 */
const HTTP_GREETING_MS = 10_000
/**
 * The most bytes that all connections together may buffer for incomplete request bodies. Beyond this, requests with a
 * body get status 503.
 */
const HTTP_HELD_BYTES_MAX = 64 * 1024 * 1024
/**
 * The most requests of one connection whose responses are not yet sent. A connection that exceeds this is closed,
 * because its client does not read the responses.
 */
const HTTP_PIPELINED_MAX = 16

export interface HttpServerOptions {
  /** Returns why the client of a request is not accepted, or undefined if it is accepted. */
  readonly refusalOf?: ((caller: Caller) => string | undefined) | undefined
  /**
   * The host names under which web pages may use the port, besides the machine's host name. `any` is for a port that
   * reveals and changes nothing.
   */
  readonly hostNames?: ReadonlyArray<string> | "any"
  readonly idleMs?: number
  readonly greetingMs?: number
  readonly heldBytesMax?: number
  /** The memory budget for replies. Default: the process's shared budget. */
  readonly replies?: ReplyMemory
}

export interface HttpRequest {
  /** In upper case. HEAD is given as GET: the server leaves out the body of the response. */
  readonly method: string
  /** The path without query and trailing slash, still percent-encoded. */
  readonly path: string
  /** The path as it was sent. */
  readonly fullPath: string
  readonly query: URLSearchParams
  /** The query as it was sent, for parameters that hold arbitrary bytes. */
  readonly queryText: string
  /** The names are in lower case. */
  readonly headers: IncomingHttpHeaders
  readonly body: Uint8Array
  /** Returns the common name in the client's certificate; see `certificateNameOf`. */
  readonly certificateName: () => string | undefined
}
export interface HttpStream {
  write(text: string): void
  /** Ends the stream. The client may reconnect. */
  end(): void
}
export interface HttpResponse {
  readonly status: number
  readonly contentType: string
  /**
   * The content, or a function that starts a stream. That function returns a cleanup callback, which is called when the
   * connection closes.
   */
  readonly body: string | Uint8Array | ((stream: HttpStream) => () => void)
  readonly headers?: { readonly [name: string]: string }
}
export type HttpHandler = (request: HttpRequest) => Effect.Effect<HttpResponse>

export interface HttpServer {
  /** Takes over a connection whose first unread bytes are a request line. */
  accept(socket: Socket): void
  readonly counters: { requests: number; failures: number }
}

const JSON_TYPE = "application/json; charset=UTF-8"
/** Prints a bigint as a JSON number with all digits, as PD prints the ids of the cluster and its members. */
const replaceBigint = (_key: string, value: unknown): unknown =>
  typeof value === "bigint" ? JSON.rawJSON(value.toString()) : value
/** A JSON response in PD's format: indented by two spaces; an error is a JSON string. */
export const json = (value: unknown, status = 200): HttpResponse => ({
  status,
  contentType: JSON_TYPE,
  body: `${JSON.stringify(value, replaceBigint, 2)}\n`
})
export const text = (body: string, status = 200): HttpResponse => ({
  status,
  contentType: "text/plain; charset=utf-8",
  body
})

const answer = (
  response: ServerResponse,
  reply: HttpResponse,
  extra: { readonly [name: string]: string } = {}
): void => {
  if (writeHead(response, reply, extra) && typeof reply.body !== "function") response.end(reply.body)
}

/** Like `answer`, but writes a large body or a stream with backpressure. */
const answerPaced = (response: ServerResponse, reply: HttpResponse, writer: PacedWriter): void => {
  if (!writeHead(response, reply, {})) return
  const { body } = reply
  if (typeof body === "function") openStream(response, body, writer)
  else if (body.length <= SMALL_REPLY_BYTES) response.end(body)
  else {
    writer.write(typeof body === "string" ? Buffer.from(body) : body)
    writer.end(() => response.end())
  }
}

const bytesOf = (body: string | Uint8Array): number =>
  typeof body === "string" ? Buffer.byteLength(body) : body.length

/** Writes the status and the headers. Returns true if the caller must still write the body. */
const writeHead = (
  response: ServerResponse,
  reply: HttpResponse,
  extra: { readonly [name: string]: string }
): boolean => {
  if (response.headersSent || response.destroyed) return false
  // RFC 9110, 8.6: 204 and 304 have no body. Send no Content-Length, because a length of 0 would be wrong for 304.
  if (reply.status === 204 || reply.status === 304) {
    response.writeHead(reply.status, { ...reply.headers, ...extra })
    response.end()
    return false
  }
  const length = typeof reply.body === "function" ? {} : { "content-length": String(bytesOf(reply.body)) }
  response.writeHead(reply.status, { "content-type": reply.contentType, ...length, ...reply.headers, ...extra })
  if (response.req.method !== "HEAD") return true
  response.end()
  return false
}

/**
 * Runs the handler, and reserves memory for its response. If memory is short, a GET waits and runs again. Other methods
 * cannot be repeated, so their responses are returned without a reservation.
 */
const reserved = (handler: HttpHandler, request: HttpRequest, reservation: Reservation): Effect.Effect<HttpResponse> =>
  Effect.flatMap(handler(request), (reply) =>
    request.method !== "GET" || typeof reply.body === "function" || reservation.take(bytesOf(reply.body))
      ? Effect.succeed(reply)
      : afterWait(handler, request, reservation)
  )

const afterWait = (handler: HttpHandler, request: HttpRequest, reservation: Reservation): Effect.Effect<HttpResponse> =>
  Effect.flatMap(
    Effect.callback<WaitEnd>((resume) => reservation.wait((end) => resume(Effect.succeed(end)))),
    (end) => (end === "ready" ? reserved(handler, request, reservation) : Effect.succeed(json(waitersText, 503)))
  )

const openStream = (response: ServerResponse, open: (stream: HttpStream) => () => void, writer: PacedWriter): void => {
  let longest = 0
  const close = open({
    write: (text) => {
      if (response.destroyed || text === "") return
      if (writer.bytes > HTTP_STREAM_UNREAD_BYTES_MAX + longest) {
        response.destroy()
        return
      }
      const bytes = Buffer.from(text)
      longest = Math.max(longest, bytes.length)
      writer.write(bytes)
    },
    end: () => writer.end(() => response.end())
  })
  if (response.destroyed) close()
  else response.on("close", close)
}

export const callerOf = (headers: IncomingHttpHeaders, certificateName: string | undefined): Caller => ({
  certificateName,
  metadata: (name) => {
    const value = headers[name]
    return typeof value === "string" ? value : undefined
  }
})

const unknownHostText = (host: string | undefined): string =>
  `the host ${JSON.stringify(host)} is not known: use the server's IP address, or set server.advertise-addr to this name (for a node's dashboard: node.dashboard-names)`

/** What is left of HTTP_HELD_BYTES_MAX. */
interface Room {
  bytes: number
}

/** Reads the request and passes it to `done`. Sends an error response if the path or the body is invalid. */
const read = (
  incoming: IncomingMessage,
  response: ServerResponse,
  room: Room,
  done: (request: HttpRequest) => void
): void => {
  const refuse = (status: number, message: string) => {
    answer(response, json(message, status), { connection: "close" })
    incoming.resume()
  }
  const target = parseTarget(incoming.url ?? "/")
  if (target === undefined) {
    refuse(400, `bad request target ${JSON.stringify(incoming.url)}`)
    return
  }
  if (target.path === "*" && incoming.method === "OPTIONS") {
    answer(response, text("", 204))
    incoming.resume()
    return
  }
  const chunks: Array<Uint8Array> = []
  let bytes = 0
  let isOver = false
  const release = () => {
    isOver = true
    room.bytes += bytes
    bytes = 0
    chunks.length = 0
  }
  response.on("close", release)
  // Release here too, because a pipelined response that is still queued may never emit `close`.
  incoming.on("close", release)
  incoming.on("data", (chunk: Uint8Array) => {
    if (isOver) return
    bytes += chunk.length
    room.bytes -= chunk.length
    chunks.push(chunk)
    if (bytes > HTTP_BODY_BYTES_MAX) refuse(413, `the body is larger than ${HTTP_BODY_BYTES_MAX} bytes`)
    else if (room.bytes < 0) refuse(503, "the server is buffering too much request data; try again later")
    else return
    release()
  })
  incoming.on("end", () => {
    if (isOver) return
    done({
      method: incoming.method === "HEAD" ? "GET" : (incoming.method ?? "GET"),
      path: target.path.length > 1 ? target.path.replace(/\/+$/, "") : target.path,
      fullPath: target.path,
      query: new URLSearchParams(target.queryText),
      queryText: target.queryText,
      headers: incoming.headers,
      body: chunks.length === 1 && chunks[0] !== undefined ? chunks[0] : Buffer.concat(chunks),
      certificateName: () => certificateNameOf(incoming.socket)
    })
  })
}

export const makeHttpServer = Effect.fnUntraced(function* (
  handler: HttpHandler,
  {
    greetingMs = HTTP_GREETING_MS,
    heldBytesMax = HTTP_HELD_BYTES_MAX,
    hostNames = [],
    idleMs = HTTP_IDLE_MS,
    refusalOf,
    replies
  }: HttpServerOptions = {}
): Effect.fn.Return<HttpServer, never, Scope.Scope> {
  const run = yield* FiberSet.makeRuntime<never, HttpResponse, never>()
  /** The open connections, each with the function that restarts its idle timer. */
  const sockets = new Map<Socket, () => void>()
  const idleTimers = new WeakMap<Socket, NodeJS.Timeout>()
  const unanswered = new WeakMap<Socket, number>()
  const room: Room = { bytes: heldBytesMax }
  const memory = replies ?? processReplies(yield* Memory)
  const log = Effect.runForkWith(yield* Effect.context())
  const connections = new WeakMap<Socket, HttpReplies>()
  const repliesOf = (socket: Socket): HttpReplies => {
    const known = connections.get(socket)
    if (known !== undefined) return known
    const client = memory.client(`${socket.remoteAddress}:${socket.remotePort}`, (line) => log(Effect.logWarning(line)))
    const added = new HttpReplies(socket, client)
    connections.set(socket, added)
    return added
  }
  const counters = { requests: 0, failures: 0 }
  // With TLS the browser checks the host name against the certificate, so DNS rebinding fails before any request.
  const knownNames = hostNames === "any" || (yield* Security).tls !== undefined ? undefined : [hostname(), ...hostNames]
  const server = createServer((incoming, response) => {
    counters.requests++
    incoming.on("error", () => {})
    response.on("error", () => {})
    const { socket } = incoming
    const count = (change: number) => unanswered.set(socket, (unanswered.get(socket) ?? 0) + change)
    count(1)
    response.on("close", () => count(-1))
    if (socket.destroyed || (unanswered.get(socket) ?? 0) > HTTP_PIPELINED_MAX) {
      socket.destroy()
      return
    }
    const refusal =
      knownNames !== undefined && isPageOfUnknownHost(incoming, knownNames)
        ? unknownHostText(incoming.headers.host)
        : refusalOf?.(callerOf(incoming.headers, certificateNameOf(socket)))
    if (refusal !== undefined) {
      // The connection's idle timer keeps running, so the connection is closed even if the client never reads this
      // response.
      answer(response, json(refusal, 403), { connection: "close" })
      incoming.resume()
      return
    }
    const deadline = setTimeout(
      () => answer(response, json("the request did not arrive before the deadline", 408), { connection: "close" }),
      HTTP_REQUEST_DEADLINE_MS
    )
    clearTimeout(idleTimers.get(socket))
    response.on("close", () => {
      clearTimeout(deadline)
      sockets.get(socket)?.()
    })
    const { account, writer } = repliesOf(socket).open(response)
    read(incoming, response, room, (request) => {
      const reservation = account.reserve()
      const fiber = run(
        Effect.timeoutOrElse(reserved(handler, request, reservation), {
          duration: HTTP_REQUEST_DEADLINE_MS,
          orElse: () => Effect.succeed(json("the request timed out", 503))
        })
      )
      response.on("close", () => fiber.interruptUnsafe())
      fiber.addObserver((exit) => {
        reservation.release()
        if (Exit.isSuccess(exit)) answerPaced(response, exit.value, writer)
        else if (Cause.hasInterruptsOnly(exit.cause)) answer(response, json("the server is stopping", 503))
        else {
          counters.failures++
          const error = Cause.squash(exit.cause)
          answer(response, json(`internal error: ${messageOf(error)}`, 500))
        }
      })
    })
  })
  server.on("clientError", (_error, socket) => {
    // The request is not valid HTTP.
    if (socket.writable) socket.end("HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
    else socket.destroy()
  })
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      for (const socket of sockets.keys()) socket.destroy()
    })
  )
  return {
    accept: (socket) => {
      const awaitRequest = (ms = idleMs) => {
        clearTimeout(idleTimers.get(socket))
        idleTimers.set(
          socket,
          setTimeout(() => socket.destroy(), ms)
        )
      }
      awaitRequest(refusalOf === undefined || certificateNameOf(socket) !== undefined ? idleMs : greetingMs)
      sockets.set(socket, awaitRequest)
      socket.on("close", () => {
        clearTimeout(idleTimers.get(socket))
        sockets.delete(socket)
      })
      server.emit("connection", socket)
    },
    counters
  }
})
