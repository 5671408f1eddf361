/** Ends the connections of one channel whose server has accepted them, and has not answered the handshake of TLS or HTTP/2. */
import type { Socket } from "node:net"

/** As long as a connection of Raft may take to open. */
const handshakeMsMax = 5_000

export class Handshakes {
  private readonly isConnecting: () => boolean
  private readonly limitMs: number
  private readonly recent = new Map<Socket, ReturnType<typeof setTimeout>>()
  private isClosed = false

  /** `isConnecting` is true while the channel has no connection that works. */
  constructor(isConnecting: () => boolean, limitMs: number = handshakeMsMax) {
    this.isConnecting = isConnecting
    this.limitMs = limitMs
  }

  add(socket: Socket): void {
    if (this.isClosed) {
      socket.destroy()
      return
    }
    const check = (): void => {
      this.recent.delete(socket)
      if (this.isConnecting()) socket.destroy()
    }
    this.recent.set(socket, setTimeout(check, this.limitMs).unref())
  }

  /** Call it before the channel closes. A socket that stayed in its handshake would keep the process alive. */
  close(): void {
    this.isClosed = true
    for (const [socket, timer] of this.recent) {
      clearTimeout(timer)
      if (this.isConnecting()) socket.destroy()
    }
    this.recent.clear()
  }
}
