/**
 * The bytes that the kernel has accepted for a TCP connection and that the client has not acknowledged. A socket becomes writable
 * only after a third of its buffer has drained, which can be more than a megabyte. This number shows a slow reader's progress sooner.
 *
 * Source: Linux `Documentation/networking/proc_net_tcp.rst`.
 */
import { readFileSync } from "node:fs"
import { Socket } from "node:net"
import type { Duplex } from "node:stream"

/** By local and remote port. One reading serves all connections that are checked in the same event-loop tick. */
let queues: Map<string, number> | undefined

/** Undefined on other systems. Connections with the same two ports are added up, which can only show more progress. */
export const kernelQueueOf = (socket: Duplex): number | undefined => {
  if (process.platform !== "linux" || !(socket instanceof Socket)) return undefined
  if (queues === undefined) {
    queues = parseQueues(readTable("tcp") + readTable("tcp6"))
    queueMicrotask(() => {
      queues = undefined
    })
  }
  return queues.get(`${socket.localPort} ${socket.remotePort}`)
}

const parseQueues = (table: string): Map<string, number> => {
  const found = new Map<string, number>()
  for (const [, local, remote, bytes] of table.matchAll(/^ *\d+: \w+:(\w+) \w+:(\w+) \w+ (\w+):/gm)) {
    const ports = `${Number(`0x${local}`)} ${Number(`0x${remote}`)}`
    found.set(ports, (found.get(ports) ?? 0) + Number(`0x${bytes}`))
  }
  return found
}

/** Empty without IPv6, and where the process may not read /proc. */
const readTable = (name: string): string => {
  try {
    return readFileSync(`/proc/self/net/${name}`, "latin1")
  } catch {
    return ""
  }
}
