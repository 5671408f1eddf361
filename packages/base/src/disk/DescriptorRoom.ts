/**
 * Keeps file descriptors available for files. Connections and files share the process's descriptor limit, and a store
 * that cannot open its next file must stop. A server therefore closes new connections when few descriptors are left.
 *
 * The operating system gives each new descriptor the lowest free number. If servers accept connections only while that
 * number is low, the high numbers stay free. This method does not count descriptors, so it also takes into account the
 * other ports and threads of the process, and an application that embeds a node.
 */
import { closeSync, openSync, readFileSync } from "node:fs"
import { codeOf } from "./codeOf.ts"

/** A quarter of the limit, up to this many descriptors, is kept for files and for outgoing connections. */
const reservedMax = 8_192
/**
 * A further sixteenth of the limit, up to this many descriptors, is kept for remote machines that have few connections,
 * such as the other nodes or an operator's machine.
 */
const spareMax = 1_024
/** A machine may use the spare descriptors while it has fewer connections than this. */
const fewConnections = 16

/**
 * Returns the soft limit on open files, or infinity if it is unknown. Only Linux exposes the limit without a native
 * call, and Windows has no such limit.
 */
export const descriptorLimit = (): number => {
  if (process.platform !== "linux") return Number.POSITIVE_INFINITY
  try {
    const [, soft] = /^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "latin1")) ?? []
    return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft)
  } catch {
    // A sandbox can hide /proc. In that case only the servers' own connection limits apply.
    return Number.POSITIVE_INFINITY
  }
}

const lowestFreeDescriptor = (): number => {
  try {
    const descriptor = openSync("/dev/null", "r")
    closeSync(descriptor)
    return descriptor
  } catch (cause) {
    // Another error, such as a missing permission of Deno, says nothing about descriptors.
    return ["EMFILE", "ENFILE"].includes(codeOf(cause)) ? Number.POSITIVE_INFINITY : 0
  }
}

/** The part of a socket that is needed here. */
export interface Accepted {
  readonly remoteAddress?: string | undefined
  once(event: "close", listener: () => void): unknown
}

/** Decides whether a server may accept another connection. Each server has its own instance. */
export class DescriptorRoom {
  readonly limit: number
  private readonly lowestFree: () => number
  private readonly connectionsByMachine = new Map<string, number>()

  constructor(limit: number = descriptorLimit(), lowestFree: () => number = lowestFreeDescriptor) {
    this.limit = limit
    this.lowestFree = lowestFree
  }

  /** Call it for each new connection. If it returns false, close the connection at once. */
  admits(socket: Accepted): boolean {
    const { connectionsByMachine, limit } = this
    if (limit === Number.POSITIVE_INFINITY) return true
    const machine = socket.remoteAddress ?? ""
    const open = connectionsByMachine.get(machine) ?? 0
    const spare = open < fewConnections ? 0 : Math.min(spareMax, limit / 16)
    if (this.lowestFree() >= limit - Math.min(reservedMax, limit / 4) - spare) return false
    connectionsByMachine.set(machine, open + 1)
    socket.once("close", () => {
      const left = (connectionsByMachine.get(machine) ?? 1) - 1
      if (left === 0) connectionsByMachine.delete(machine)
      else connectionsByMachine.set(machine, left)
    })
    return true
  }
}
