/**
 * Tracks the TCP connections of one channel. It closes a connection whose server does not complete the TLS or HTTP/2
 * handshake in time, and closes all connections when the channel closes.
 */
import type { Socket } from "node:net"
import { connectTimeoutMs } from "./names/Dialer.ts"

/**
 * How long a closed channel's socket stays open to send its last frames. It is then destroyed, because a frozen server
 * never closes its side, and the socket would keep the process alive.
 */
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
    // Destroy the socket with an error. Otherwise a frozen server would look like a server that closed the connection
    // because it needs TLS.
    const giveUp = () => this.isConnecting() && socket.destroy(new Error("handshake ETIMEDOUT"))
    const timer = setTimeout(giveUp, this.handshakeMs).unref()
    this.open.set(socket, timer)
    socket.once("close", () => {
      clearTimeout(timer)
      this.open.delete(socket)
    })
  }

  /** Closes all sockets. Call this before the channel closes. */
  close(): void {
    this.isClosed = true
    for (const [socket, timer] of this.open) {
      clearTimeout(timer)
      if (this.isConnecting()) socket.destroy()
      else setTimeout(() => socket.destroy(), lingerMs).unref()
    }
  }
}
