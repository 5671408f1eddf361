/**
 * Keeps file descriptors free for files. Connections and files share one limit of the process, and a store that cannot open its next file
 * must stop. So a server closes a new connection when few descriptors are left.
 *
 * The system gives each new descriptor the lowest free number. If servers keep only connections with low numbers, the high numbers stay
 * free. That needs no count, so it also holds for the other ports and threads of the process, and for an application around a node.
 */
import { closeSync, openSync, readFileSync } from "node:fs"
import { codeOf } from "./codeOf.ts"

/** A quarter of the limit, up to this many descriptors, is kept for files and for outgoing connections. */
const reservedMax = 8_192
/** A sixteenth more, up to this many, is kept for machines with few connections: the other nodes, and an operator. */
const spareMax = 1_024
/** A machine may use the spare descriptors while it has fewer connections than this. */
const fewConnections = 16

/** The soft limit of open files. Only Linux tells it without a native call; Windows has no such limit. */
export const descriptorLimit = (): number => {
  if (process.platform !== "linux") return Number.POSITIVE_INFINITY
  try {
    const [, soft] = /^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "latin1")) ?? []
    return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft)
  } catch {
    // A sandbox can hide /proc. Then only the servers' own limits of connections hold.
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

/** One for each server. */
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
