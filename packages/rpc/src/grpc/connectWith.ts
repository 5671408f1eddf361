/**
 * Makes a grpc-js client use TCP connections that we open. grpc-js has no option for that, so this patches its
 * internals. Its own way of connecting is not good enough: it caches DNS results for 30 s, waits for an unresponsive
 * address as long as the kernel does, and cannot abort that wait when the client is closed.
 *
 * Source: grpc-js `subchannel-pool.ts` and `transport.ts`. The grpc-js version is pinned, and the client must use a
 * local subchannel pool.
 */
import type { Socket } from "node:net"
import type * as grpc from "@grpc/grpc-js"

interface Subchannel {
  readonly connector: { tcpConnect: () => Promise<Socket> }
}
interface Internals {
  readonly internalChannel: {
    readonly subchannelPool: { getOrCreateSubchannel: (...args: ReadonlyArray<unknown>) => Subchannel }
  }
}

/**
 * Returns the grpc-js target for an address. The scheme `unix:` makes grpc-js take the address as it is, without a DNS
 * lookup.
 */
export const targetOf = (address: string): string => `unix:${address}`

export const connectWith = (client: grpc.Client, connect: () => Promise<Socket>): grpc.Client => {
  const pool = (client.getChannel() as unknown as Internals).internalChannel.subchannelPool
  const create = pool.getOrCreateSubchannel.bind(pool)
  pool.getOrCreateSubchannel = (...args) => {
    const subchannel = create(...args)
    subchannel.connector.tcpConnect = connect
    return subchannel
  }
  return client
}
