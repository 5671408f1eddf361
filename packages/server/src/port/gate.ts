import type { Socket } from "node:net"

/** Keeps connections, up to a limit, until the server can accept them. */
export const makeGate = (waitingMax: number) => {
  const waiting = new Map<Socket, (chunk: Buffer) => void>()
  let serve: ((socket: Socket) => void) | undefined
  const keep = (socket: Socket): void => {
    // The port resumes the socket, so its first bytes would be lost without a listener. This listener pauses the socket
    // again and puts the bytes back.
    const putBack = (chunk: Buffer): void => void socket.pause().unshift(chunk)
    waiting.set(socket, putBack)
    socket.on("data", putBack).once("close", () => waiting.delete(socket))
  }
  return {
    enter: (socket: Socket): void => {
      if (serve !== undefined) serve(socket)
      else if (waiting.size < waitingMax) keep(socket)
      else socket.destroy()
    },
    open: (next: (socket: Socket) => void): void => {
      serve = next
      for (const [socket, putBack] of waiting) {
        next(socket.off("data", putBack))
        socket.resume()
      }
      waiting.clear()
    }
  }
}
