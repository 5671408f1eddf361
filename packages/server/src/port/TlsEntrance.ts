/**
 * The way into a port with TLS. A connection is entering from its first byte to the end of the handshake, and must be
 * done within one deadline. A client that speaks plain HTTP gets an answer that says so. With a CA, clients need a
 * certificate that it has signed.
 *
 * Each handshake uses the certificates of that moment; see Tls.ts.
 */
import { constants } from "node:crypto"
import type { Socket } from "node:net"
import { createServer, type SecureContextOptions, type TLSSocket } from "node:tls"
import type { Certificates, Tls } from "@reefkv/grpc"

/** The type of a record that begins a handshake. No other protocol of these ports begins with this byte. */
const HANDSHAKE = 0x16
/**
 * In order of preference. Clients of gRPC offer only h2, and grpc-go demands that it is selected. Browsers and curl
 * offer both, and the HTTP server here speaks HTTP/1.1.
 */
const PROTOCOLS = ["http/1.1", "h2"]
/** The same as that of the gRPC server for plain connections, which cannot reach the socket below TLS. */
const TCP_KEEPALIVE_MS = 60_000

export interface TlsEntranceOptions {
  readonly tls: Tls
  readonly deadlineMs: number
  /** Clients without a certificate may connect too: they have tokens. */
  readonly isCertificateOptional: boolean
  readonly onSecure: (socket: TLSSocket) => void
  /** `plain`: the client does not use TLS. The callee ends the connection. */
  readonly onFailed: (socket: Socket, reason: "plain" | "handshake" | "silent") => void
}

export interface TlsEntrance {
  enter(socket: Socket): void
  /** Ends the connections that are entering. */
  close(): void
}

/** Unique among the open connections of a port, and the same above and below TLS. */
const nameOf = (socket: Socket): string => `${socket.remoteAddress} ${socket.remotePort}`

/**
 * Renegotiation is refused, because Node verifies only the certificate of the first handshake. In a second one a client could
 * send a self-signed certificate with the name of a store.
 */
const contextOptions = ({ ca, cert, key }: Certificates): SecureContextOptions => ({
  ca,
  cert,
  key,
  minVersion: "TLSv1.2",
  secureOptions: constants.SSL_OP_NO_RENEGOTIATION
})

export const makeTlsEntrance = ({
  deadlineMs,
  isCertificateOptional,
  onFailed,
  onSecure,
  tls
}: TlsEntranceOptions): TlsEntrance => {
  const entering = new Map<string, { readonly socket: Socket; readonly leave: () => void }>()
  let used: Certificates = tls.current()
  const hasCa = used.ca !== undefined
  const needsCertificate = hasCa && !isCertificateOptional
  const server = createServer({
    ...contextOptions(used),
    requestCert: hasCa,
    rejectUnauthorized: needsCertificate,
    ALPNProtocols: PROTOCOLS
  })
  server.on("secureConnection", (secured) => {
    entering.get(nameOf(secured))?.leave()
    // After a reset by the client `close` follows and does the cleanup.
    secured.on("error", () => {})
    // The runtime has checked this already. A mistake here would open the port to all clients.
    if (needsCertificate && !secured.authorized) onFailed(secured, "handshake")
    else onSecure(secured)
  })
  server.on("tlsClientError", (_error, secured) => {
    // The socket below has to be closed too. If it is already, it has no name any more.
    entering.get(nameOf(secured))?.socket.destroy()
    secured.destroy()
  })
  const handshake = (socket: Socket): void => {
    const now = tls.current()
    if (now !== used) {
      used = now
      server.setSecureContext(contextOptions(now))
    }
    server.emit("connection", socket)
  }
  return {
    enter: (socket) => {
      const name = nameOf(socket)
      const isEntering = (): boolean => entering.get(name)?.socket === socket
      const leave = () => {
        clearTimeout(deadline)
        socket.off("data", onFirst)
        entering.delete(name)
      }
      const onFirst = (first: Uint8Array) => {
        socket.off("data", onFirst)
        if (first[0] !== HANDSHAKE) {
          leave()
          onFailed(socket, "plain")
          return
        }
        socket.pause()
        socket.unshift(first)
        handshake(socket)
        // Bun's server needs this call; Node's has begun to read by then.
        setImmediate(() => socket.resume())
      }
      const deadline = setTimeout(() => {
        leave()
        onFailed(socket, "silent")
      }, deadlineMs)
      socket.setKeepAlive(true, TCP_KEEPALIVE_MS)
      socket.on("data", onFirst)
      socket.once("end", () => {
        // Without this a client that ends its side before the handshake would stay.
        if (isEntering()) socket.destroy()
      })
      socket.once("close", () => {
        if (!isEntering()) return
        leave()
        onFailed(socket, "handshake")
      })
      entering.set(name, { socket, leave })
    },
    close: () => {
      for (const { socket } of [...entering.values()]) socket.destroy()
    }
  }
}
