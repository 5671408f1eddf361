/**
 * Reads the size of a TCP connection's send queue: the bytes that the kernel has accepted and the client has not
 * acknowledged. This number shows a slow reader's progress sooner than the socket does. A socket becomes writable only
 * after a third of its buffer has drained, which can be more than a megabyte.
 *
 * Source: Linux `Documentation/networking/proc_net_tcp.rst`.
 */
import { readFileSync } from "node:fs"
import { Socket } from "node:net"
import type { Duplex } from "node:stream"

/**
 * The queue sizes by local and remote port. They are cached briefly, so that /proc is read once for all connections
 * that are checked together.
 */
let queues: Map<string, number> | undefined

/**
 * Returns the size of the socket's send queue, or undefined on systems other than Linux. Connections with the same two
 * ports are added up, which at worst makes a stalled client appear to progress.
 */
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

/**
 * Reads a table from /proc. Returns "" if it is missing, as `tcp6` is without IPv6, or if the process may not read it.
 */
const readTable = (name: string): string => {
  try {
    return readFileSync(`/proc/self/net/${name}`, "latin1")
  } catch {
    return ""
  }
}
