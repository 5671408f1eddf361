/**
 * The proxy in front of one member of the cluster. Its loopback address stays the same, while the member listens on a
 * new port after each restart. The faults of a connection are those of the link from its caller.
 */
import { connect, createServer, type Server, type Socket } from "node:net"
import { Connection } from "./Connection.ts"
import type { Link } from "./Link.ts"
import { pidOfCaller } from "./whoCalls.ts"

const host = "127.0.0.1"

export interface ProxyOptions {
  /** The member's port; undefined while it is down. */
  readonly targetPort: () => number | undefined
  /** The links of the known callers, by process id. */
  readonly callers: () => ReadonlyMap<number, Link>
  /** The link for all other callers. */
  readonly otherwise: Link
}

export class Proxy {
  readonly port: number
  private readonly server: Server

  private constructor(server: Server, port: number) {
    this.server = server
    this.port = port
  }

  get address(): string {
    return `${host}:${this.port}`
  }

  static start(options: ProxyOptions): Promise<Proxy> {
    const { promise, resolve, reject } = Promise.withResolvers<Proxy>()
    // Half-open: after one side has ended, data from it may still be queued, and the other side may still send.
    const server = createServer({ allowHalfOpen: true }, (caller) => onConnection(options, caller))
    server.on("error", reject)
    server.listen(0, host, () => {
      const address = server.address()
      if (typeof address === "object" && address !== null) resolve(new Proxy(server, address.port))
    })
    return promise
  }

  close(): void {
    this.server.close()
  }
}

const onConnection = ({ targetPort, callers, otherwise }: ProxyOptions, caller: Socket): void => {
  caller.on("error", () => {})
  const known = callers()
  const pid =
    caller.remotePort === undefined || caller.localPort === undefined
      ? undefined
      : pidOfCaller(caller.remotePort, caller.localPort, [...known.keys()])
  const link = (pid === undefined ? undefined : known.get(pid)) ?? otherwise
  const port = targetPort()
  if (link.refused || port === undefined) {
    caller.destroy()
    return
  }
  new Connection(link, caller, connect({ port, host, allowHalfOpen: true }))
}
