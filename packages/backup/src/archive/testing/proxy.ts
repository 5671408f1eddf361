/** A TCP proxy on loopback that adds latency to the connections to a server, or drops their traffic. */
import { once } from "node:events"
import { type AddressInfo, connect, createServer, type Socket } from "node:net"

export interface TcpProxy extends Disposable {
  readonly endpoint: string
  /**
   * Which direction of traffic is dropped. Once a connection has dropped bytes, it forwards nothing more in that
   * direction.
   */
  drops: "nothing" | "requests" | "answers"
  /** The PUT requests so far. */
  uploads: number
}

/** Starts a proxy in front of `endpoint`. `delayMs` is added to each round trip. */
export const startProxy = async (endpoint: string, delayMs: number): Promise<TcpProxy> => {
  const { hostname, port } = new URL(endpoint)
  const sockets = new Set<Socket>()
  const forward = (from: Socket, to: Socket, direction: TcpProxy["drops"]): void => {
    const later = (step: () => unknown) => (direction === "requests" ? setTimeout(step, delayMs) : step())
    let isCut = false
    sockets.add(from.setNoDelay())
    from.on("data", (bytes: Buffer) => {
      isCut ||= proxy.drops === direction
      if (bytes.toString("latin1", 0, 5) === "PUT /") proxy.uploads++
      if (!isCut) later(() => to.write(bytes))
    })
    from.on("error", () => to.destroy())
    from.on("close", () => {
      sockets.delete(from)
      later(() => to.end())
    })
  }
  const server = createServer((client) => {
    const upstream = connect(Number(port), hostname)
    forward(client, upstream, "requests")
    forward(upstream, client, "answers")
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  const proxy: TcpProxy = {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    drops: "nothing",
    uploads: 0,
    [Symbol.dispose]: () => {
      server.close()
      for (const socket of sockets) socket.destroy()
    }
  }
  return proxy
}
