/**
 * Lets a client of grpc-js use our TCP connections. It has no option for that, and its own are not good enough: it keeps the
 * addresses of a name for 30 s, waits for a silent address as long as the kernel does, and cannot end that wait when it is closed.
 *
 * Source: grpc-js `subchannel-pool.ts` and `transport.ts`. The version is pinned, and the client must have a local pool.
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

/** grpc-js takes the address of this scheme as it is, and looks nothing up. */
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
