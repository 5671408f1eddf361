/**
 * Forwards an HTTP request to the leader. The forwarding member has already checked the client's rights and origin, and
 * calls the leader with its own certificate.
 */
import { Agent, type IncomingMessage, request as plainRequest } from "node:http"
import { Agent as SecureAgent, request as secureRequest } from "node:https"
import type { Tls } from "@reefkv/rpc"
import { followRequest } from "@reefkv/rpc"
import { Effect } from "effect"
import { FORWARDED_HEADER } from "../contract/forwarded.ts"
import { SILENT_MS_MAX } from "../port/eventStream.ts"
import type { HttpRequest, HttpResponse } from "../port/HttpServer.ts"
import { parseAddress } from "../port/OnePort.ts"

/**
 * The response header with which a member rejects a forwarded request because it is not the leader. The request has not
 * been run.
 */
export const NOT_LEADER_HEADER = "reefkv-not-leader"

/**
 * Private HTTP agents, because the global agents may use `http_proxy`. They have no keep-alive, so that each request
 * opens a connection, and a failure to connect proves that the request was not sent.
 */
const agent = new Agent()
const secureAgent = new SecureAgent()

const passedOn = ["accept", "accept-encoding", "content-type", "if-none-match", "last-event-id"]
const ofConnection = ["connection", "keep-alive", "content-length", "content-type", "transfer-encoding", "date"]

export interface NotForwarded {
  readonly message: string
  /** The leader has certainly not run the request. */
  readonly isUnsent: boolean
}

const headOf = ({ headers, statusCode }: IncomingMessage) => ({
  status: statusCode ?? 502,
  contentType: headers["content-type"] ?? "text/plain",
  headers: Object.fromEntries(
    Object.entries(headers).flatMap(([name, value]) =>
      typeof value === "string" && !ofConnection.includes(name) ? [[name, value]] : []
    )
  )
})

/** `onReplaced` calls its listener when the leader is replaced, until the returned function is called. */
export const forwardHttp = (
  tls: Tls | undefined,
  address: string,
  request: HttpRequest,
  onReplaced: (listener: () => void) => () => void
): Effect.Effect<HttpResponse, NotForwarded> =>
  Effect.callback((resume) => {
    const { body, fullPath, method, queryText } = request
    const options = {
      ...parseAddress(address),
      method,
      path: queryText === "" ? fullPath : `${fullPath}?${queryText}`,
      headers: {
        ...Object.fromEntries(Object.entries(request.headers).filter(([name]) => passedOn.includes(name))),
        "content-length": body.length,
        [FORWARDED_HEADER]: "1"
      }
    }
    const fail = (message: string, isUnsent = false) => resume(Effect.fail({ message, isUnsent }))
    const onResponse = (response: IncomingMessage): void => {
      response.on("error", ({ message }) => fail(message))
      if (response.headers[NOT_LEADER_HEADER] !== undefined) {
        response.resume()
        return void fail("it is no longer the leader", true)
      }
      const head = headOf(response)
      if (!head.contentType.startsWith("text/event-stream")) {
        const chunks: Array<Uint8Array> = []
        response.on("data", (chunk: Uint8Array) => chunks.push(chunk))
        response.on("end", () => resume(Effect.succeed({ ...head, body: Buffer.concat(chunks) })))
        return
      }
      const open: HttpResponse["body"] = (stream) => {
        outgoing.setTimeout(SILENT_MS_MAX, () => outgoing.destroy())
        response.setEncoding("utf8")
        response.on("data", (text: string) => stream.write(text))
        response.on("close", () => stream.end())
        return () => void outgoing.destroy()
      }
      resume(Effect.succeed({ ...head, body: open }))
    }
    const { ca, cert, key } = tls?.current() ?? {}
    const outgoing =
      tls === undefined
        ? plainRequest({ ...options, agent }, onResponse)
        : secureRequest({ ...options, agent: secureAgent, ca, cert, key }, onResponse)
    followRequest(outgoing)
    const stopListening = onReplaced(() => {
      fail("the leader has changed")
      outgoing.destroy()
    })
    outgoing.on("close", stopListening)
    let isConnected = false
    outgoing.on("socket", (socket) => {
      isConnected = !socket.connecting
      socket.once("connect", () => {
        isConnected = true
      })
    })
    outgoing.on("error", ({ message }) => fail(message, !isConnected))
    outgoing.end(body)
    return Effect.sync(() => void outgoing.destroy())
  })
