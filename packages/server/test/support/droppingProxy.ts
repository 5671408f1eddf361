/** A TCP proxy that can forget its connections without a reset, as a NAT or firewall does. New connections work. */
import { type AddressInfo, connect, createServer, type Socket } from "node:net"

interface Flow {
  readonly client: Socket
  readonly server: Socket
  isDropped: boolean
}

export type DroppingProxy = Awaited<ReturnType<typeof startDroppingProxy>>

/** `target` is `host:port`. `onRequestBytes` sees what the clients send. */
export const startDroppingProxy = async (target: string, onRequestBytes?: (bytes: Buffer) => void) => {
  const { hostname, port } = new URL(`http://${target}`)
  const flows: Array<Flow> = []
  const proxy = createServer({ noDelay: true }, (client) => {
    const flow = { client, server: connect({ host: hostname, port: Number(port), noDelay: true }), isDropped: false }
    flows.push(flow)
    const pass = (from: Socket, to: Socket) => {
      from.on("data", (bytes) => flow.isDropped || to.write(bytes))
      from.on("close", () => flow.isDropped || to.end())
      // "close" follows.
      from.on("error", () => {})
    }
    pass(client, flow.server)
    pass(flow.server, client)
    if (onRequestBytes !== undefined) client.on("data", onRequestBytes)
  })
  await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve))
  return {
    address: `127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    /** The number of connections that clients have opened so far. */
    connections: () => flows.length,
    /** From now on the open connections pass nothing in either direction, not even their end. */
    drop: (): void => {
      const open = flows.filter(({ client }) => !client.destroyed)
      if (open.length === 0) throw new Error(`there is no connection to ${target} to drop`)
      for (const flow of open) flow.isDropped = true
    },
    [Symbol.dispose]: (): void => {
      proxy.close()
      for (const { client, server } of flows) for (const socket of [client, server]) socket.destroy()
    }
  }
}
