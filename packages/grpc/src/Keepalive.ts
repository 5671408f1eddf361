/**
 * Closes the connection of a channel whose server has become silent, but not while a caller waits for an answer that only this
 * connection can bring. The pings of grpc-js cannot make that exception, so the probe is a call, to which any answer counts.
 */
import type { Socket } from "node:net"

/** No server has this method. It answers UNIMPLEMENTED without any work. */
export const probePath = "/reefkv.Keepalive/Probe"

interface KeepaliveOptions {
  readonly intervalMs: number
  readonly isInUse: () => boolean
  readonly probe: (done: (isAnswered: boolean) => void) => void
  /** For how much longer the current callers wait. */
  readonly awaitedMs: () => number
}

export class Keepalive {
  private readonly options: KeepaliveOptions
  private socket: Socket | undefined
  private timer: ReturnType<typeof setTimeout> | undefined

  constructor(options: KeepaliveOptions) {
    this.options = options
  }

  /** Watches the channel's new connection instead of the last one. Undefined: the channel is closed. */
  watch(socket: Socket | undefined): void {
    clearTimeout(this.timer)
    this.socket = socket
    if (socket !== undefined) this.checkLater(socket)
  }

  /** `leftMs` is fixed at the first probe without an answer, so later callers cannot keep a dead connection forever. */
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

/** After a blocked event loop, timers fire before the sockets are read. A write to a closed socket would discard its input. */
const afterRead = (task: () => void): void => void setImmediate(() => setImmediate(task))
