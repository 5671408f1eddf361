/**
 * Opens TCP connections to one `host` and `port`, for channels and for Raft links.
 *
 * Each attempt resolves the host name anew, and keeps resolving it while no address answers. The addresses are tried in
 * parallel, with staggered starts (Happy Eyeballs, RFC 8305). An unresponsive address therefore delays the connection
 * only until the name resolves to a new address.
 */
import { connect, isIP, type Socket } from "node:net"
import { followName } from "./followName.ts"
import { isUnknownName, lookUp } from "./lookUp.ts"

/** Without an answer for this long, a host counts as unreachable. */
export const connectTimeoutMs = 5_000
/** The delay before the next address is tried. Source: RFC 8305, 5, Connection Attempt Delay. */
const stepMs = 250

export class Dialer {
  private readonly host: string
  private readonly port: number
  private readonly onMoved: (socket: Socket) => void
  /** The IP address of the last connection. It is used while the name server fails or is slow. */
  private last: string | undefined
  private readonly attempts = new Set<(error: Error) => void>()
  private isClosed = false

  /** `onMoved` is called every second for each connection whose IP address the host name no longer resolves to. */
  constructor(host: string, port: number, onMoved: (socket: Socket) => void) {
    this.host = host
    this.port = port
    this.onMoved = onMoved
  }

  /** Opens a connection. The caller owns the socket, and need only listen for `close`, which follows every error. */
  dial(): Promise<Socket> {
    const { host, port } = this
    if (this.isClosed) return Promise.reject(new Error("the channel is closed"))
    const result = Promise.withResolvers<Socket>()
    const connecting = new Map<string, Socket>()
    const untried: Array<string> = []
    let isLooking = false
    let isWaitingForName = true
    let isOver = false

    const end = (outcome: Socket | Error): void => {
      if (isOver) return
      isOver = true
      this.attempts.delete(end)
      clearTimeout(limit)
      clearInterval(steps)
      for (const socket of connecting.values()) if (socket !== outcome) socket.destroy()
      if (outcome instanceof Error) result.reject(outcome)
      else result.resolve(outcome)
    }
    const tryNext = (): void => {
      const address = untried.shift()
      if (address === undefined || isOver) return
      const socket = connect({ host: address, port })
      connecting.set(address, socket)
      socket.on("error", (error) => {
        connecting.delete(address)
        if (untried.length > 0) tryNext()
        else if (connecting.size === 0 && !isWaitingForName) end(error)
      })
      socket.once("connect", () => {
        this.last = address
        socket.setNoDelay(true)
        const onMoved = () => this.onMoved(socket)
        followName(host, socket, () => [address], onMoved)
        end(socket)
      })
    }
    const add = (addresses: ReadonlyArray<string>): void => {
      untried.push(...new Set(addresses.filter((address) => !connecting.has(address) && !untried.includes(address))))
      tryNext()
    }
    const recalled = () => (this.last === undefined ? [] : [this.last])
    const look = async (): Promise<void> => {
      isLooking = true
      const found = isIP(host) === 0 ? await lookUp(host) : [host]
      isLooking = false
      isWaitingForName = false
      add(found instanceof Error ? (isUnknownName(found) ? [] : recalled()) : found)
      if (found instanceof Error && connecting.size === 0) end(found)
    }

    const late = (): Error =>
      new Error(connecting.size === 0 ? `Name resolution failed for ${host}: no answer` : "connect ETIMEDOUT")
    const limit = setTimeout(() => end(late()), connectTimeoutMs).unref()
    const steps = setInterval(() => (isLooking ? add(recalled()) : look().catch(end)), stepMs).unref()
    this.attempts.add(end)
    look().catch(end)
    return result.promise
  }

  /** Fails the open attempts, as their timeout would. */
  giveUp(): void {
    for (const end of this.attempts) end(new Error("connect ETIMEDOUT"))
  }

  /**
   * Fails the pending connection attempts and all later ones. A pending attempt at an unresponsive address would
   * otherwise keep the process alive.
   */
  close(): void {
    this.isClosed = true
    for (const end of this.attempts) end(new Error("the channel is closed"))
  }
}
