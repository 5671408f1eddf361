/**
 * Closes a channel's connection when its server stops responding. The connection is kept while a caller still waits for
 * a response that only this connection can deliver. The keepalive pings of grpc-js cannot make that exception, so the
 * probe is an ordinary call, and any response to it counts as a sign of life.
 */
import type { Socket } from "node:net"

/**
 * The method that the probe calls. No server implements it, so a server answers UNIMPLEMENTED without doing any work.
 */
export const probePath = "/reefkv.Keepalive/Probe"

interface KeepaliveOptions {
  readonly intervalMs: number
  readonly isInUse: () => boolean
  readonly probe: (done: (isAnswered: boolean) => void) => void
  /** Returns how much longer the current callers will wait for their responses. */
  readonly awaitedMs: () => number
}

export class Keepalive {
  private readonly options: KeepaliveOptions
  private socket: Socket | undefined
  private timer: ReturnType<typeof setTimeout> | undefined

  constructor(options: KeepaliveOptions) {
    this.options = options
  }

  /**
   * Starts watching the channel's new connection instead of the previous one. Pass undefined when the channel closes.
   */
  watch(socket: Socket | undefined): void {
    clearTimeout(this.timer)
    this.socket = socket
    if (socket !== undefined) this.checkLater(socket)
  }

  /**
   * Schedules the next probe. `leftMs` is how much longer an unresponsive connection is kept. It is fixed at the first
   * unanswered probe, so that later callers cannot keep a dead connection open forever.
   */
  private checkLater(socket: Socket, leftMs?: number): void {
    const { awaitedMs, intervalMs, isInUse, probe } = this.options
    const onProbed = (isAnswered: boolean): void => {
      if (this.socket !== socket) return
      const waitMs = leftMs ?? awaitedMs()
      if (isAnswered) this.checkLater(socket)
      else if (waitMs > 0) this.checkLater(socket, waitMs - intervalMs)
      else socket.destroy()
    }
    const check = (): void => {
      if (this.socket !== socket || socket.destroyed) return
      if (isInUse()) probe(onProbed)
      else this.checkLater(socket)
    }
    this.timer = setTimeout(() => afterRead(check), intervalMs).unref()
  }
}

/**
 * Runs the task after the event loop has read the sockets. After a blocked event loop, timers fire before the sockets
 * are read, and writing to a socket that the server has closed would discard its unread input.
 */
const afterRead = (task: () => void): void => void setImmediate(() => setImmediate(task))
