/** Serves HTTP/1.1 and HTTP/2 on one port without TLS. Deno uses HTTP/2, and other clients use HTTP/1.1. */
import { createServer as createHttp1, type IncomingMessage, type ServerResponse } from "node:http"
import { createServer as createHttp2, type Http2ServerRequest, type Http2ServerResponse } from "node:http2"
import { type AddressInfo, createServer, type Socket } from "node:net"
import { DescriptorRoom } from "@reefkv/base"

export type Request = IncomingMessage | Http2ServerRequest
export type Response = ServerResponse | Http2ServerResponse

export interface Listening {
  readonly url: string
  /** Ends all connections. */
  close(): Promise<void>
}

/**
 * Detects HTTP/2 by the first two letters of its preface, `PRI * HTTP/2.0`. No HTTP/1.1 method that this server handles
 * begins with them.
 */
const isHttp2 = (first: Uint8Array): boolean => first[0] === 0x50 && first[1] === 0x52

/** The kernel probes a connection without traffic for this long, and closes it if the client does not respond. */
const tcpKeepaliveMs = 60_000

/** The flow-control window of HTTP/2. It fits the largest write, which the default of 64 KiB would stop 12 times. */
const windowBytes = 2 ** 20

export const listen = async (
  host: string,
  port: number,
  onRequest: (request: Request, response: Response) => void
): Promise<Listening> => {
  const http1 = createHttp1(onRequest)
  const http2 = createHttp2({ settings: { initialWindowSize: windowBytes } }, onRequest)
  http2.on("session", (session) => session.setLocalWindowSize(windowBytes))
  const sockets = new Set<Socket>()
  const room = new DescriptorRoom()
  const server = createServer((socket) => {
    if (!room.admits(socket)) return void socket.destroy()
    sockets.add(socket)
    socket.setKeepAlive(true, tcpKeepaliveMs)
    socket.once("close", () => sockets.delete(socket))
    // Ignore errors such as a reset by the client: the `close` event follows, and does the cleanup.
    socket.on("error", () => {})
    socket.once("data", (first: Uint8Array) => {
      socket.pause()
      socket.unshift(first)
      const chosen = isHttp2(first) ? http2 : http1
      chosen.emit("connection", socket)
      // Bun's HTTP/2 server needs the socket to be resumed. Node's servers have already begun to read by then.
      setImmediate(() => socket.resume())
    })
  })
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject)
    server.listen(port, host, resolve)
  })
  const address = server.address() as AddressInfo
  return {
    url: `http://${address.family === "IPv6" ? `[${address.address}]` : address.address}:${address.port}`,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        for (const socket of sockets) socket.destroy()
      })
  }
}
