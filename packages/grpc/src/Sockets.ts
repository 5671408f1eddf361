/**
 * The TCP connections of one channel. Ends those whose server has accepted them and has not answered the handshake of TLS or
 * HTTP/2, and all of them with the channel.
 */
import type { Socket } from "node:net"
import { connectTimeoutMs } from "./names/Dialer.ts"

/** For the last frames of a closed channel. A frozen server never closes its side, and the socket would keep the process alive. */
const lingerMs = 100

export class Sockets {
  private readonly isConnecting: () => boolean
  private readonly handshakeMs: number
  private readonly open = new Map<Socket, ReturnType<typeof setTimeout>>()
  private isClosed = false

  /** `isConnecting` is true while the channel has no connection that works. */
  constructor(isConnecting: () => boolean, handshakeMs: number = connectTimeoutMs) {
    this.isConnecting = isConnecting
    this.handshakeMs = handshakeMs
  }

  add(socket: Socket): void {
    if (this.isClosed) {
      socket.destroy()
      return
    }
    // Without the error, a frozen server would look like one that has closed the connection because it needs TLS.
    const giveUp = () => this.isConnecting() && socket.destroy(new Error("handshake ETIMEDOUT"))
    const timer = setTimeout(giveUp, this.handshakeMs).unref()
    this.open.set(socket, timer)
    socket.once("close", () => {
      clearTimeout(timer)
      this.open.delete(socket)
    })
  }

  /** Call it before the channel closes. */
  close(): void {
    this.isClosed = true
    for (const [socket, timer] of this.open) {
      clearTimeout(timer)
      if (this.isConnecting()) socket.destroy()
      else setTimeout(() => socket.destroy(), lingerMs).unref()
    }
  }
}
