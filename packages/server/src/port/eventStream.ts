/**
 * Server-sent events over HTTP/1.1. A client that reconnects sends the id of its last message, and the stream resumes
 * after that message. Periodic empty comment lines (pings) keep proxies from closing an idle stream.
 */
import type { HttpRequest, HttpResponse, HttpStream } from "./HttpServer.ts"

const PING_MS = 15_000
/** A reader that has received nothing for this long has missed at least two pings, and closes its connection. */
export const SILENT_MS_MAX = 40_000

export interface EventMessage {
  readonly id: string | number
  /** The payload, which must not contain a line break. */
  readonly data: string
}

export const messageText = ({ data, id }: EventMessage): string => `id: ${id}\ndata: ${data}\n\n`

/** The id of the last message that the client has seen; undefined at its first connection. */
export const lastEventId = (request: HttpRequest): string | undefined => {
  const id = request.headers["last-event-id"] ?? request.query.get("after") ?? undefined
  return typeof id === "string" && id !== "" ? id : undefined
}

/** Builds a streaming response. `open` starts sending messages, and returns a function that stops it. */
export const eventStream = (open: (stream: HttpStream) => () => void, pingMs = PING_MS): HttpResponse => ({
  status: 200,
  contentType: "text/event-stream",
  // The connection's idle timer is stopped during the stream, so close the connection afterwards instead of reusing it.
  headers: { "cache-control": "no-store", "x-accel-buffering": "no", connection: "close" },
  body: (stream) => {
    const ping = setInterval(() => stream.write(":\n\n"), pingMs)
    const close = open(stream)
    return () => {
      clearInterval(ping)
      close()
    }
  }
})

/** Builds a response that has these messages and then ends, so that its connection is free for other requests. */
export const eventBatch = (messages: string): HttpResponse => ({
  status: 200,
  contentType: "text/event-stream",
  headers: { "cache-control": "no-store" },
  body: messages
})
