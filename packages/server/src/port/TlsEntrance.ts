/**
 * Performs the TLS handshake for the connections of a port. A connection counts as "entering" until its handshake is
 * complete, which must happen within one deadline. A client that speaks plain HTTP gets a response that says that the
 * port needs TLS. If a CA is configured, clients need a certificate that the CA has signed.
 *
 * Each handshake uses the certificates that are current at that moment; see Tls.ts.
 */
import { constants } from "node:crypto"
import type { Socket } from "node:net"
import { createServer, type SecureContextOptions, type TLSSocket } from "node:tls"
import type { Certificates, Tls } from "@reefkv/rpc"

/** The type of a record that begins a handshake. No other protocol of these ports begins with this byte. */
const HANDSHAKE = 0x16
/**
 * The ALPN protocols, in order of preference. gRPC clients offer only h2, and grpc-go demands that h2 is selected.
 * Browsers and curl offer both protocols, and must get HTTP/1.1, which is what the HTTP server speaks.
 */
const PROTOCOLS = ["http/1.1", "h2"]
/**
 * The TCP keep-alive time, the same as the gRPC server sets on plain connections. It is set here because that server
 * cannot reach the TCP socket underneath TLS.
 */
const TCP_KEEPALIVE_MS = 60_000

export interface TlsEntranceOptions {
  readonly tls: Tls
  readonly deadlineMs: number
  /** Allows clients without a certificate to connect, because they may authenticate with a token. */
  readonly isCertificateOptional: boolean
  readonly onSecure: (socket: TLSSocket) => void
  /**
   * Called if the handshake fails or times out; `plain` means that the client does not use TLS. The callback must close
   * the connection.
   */
  readonly onFailed: (socket: Socket, reason: "plain" | "handshake" | "silent") => void
}

export interface TlsEntrance {
  enter(socket: Socket): void
  /** Closes the connections whose handshake is not complete. */
  close(): void
}

/**
 * Identifies a connection by its remote address. The name is unique among the open connections of a port, and equal for
 * the TLS socket and its TCP socket.
 */
const nameOf = (socket: Socket): string => `${socket.remoteAddress} ${socket.remotePort}`

/**
 * Returns the TLS options. Renegotiation is refused, because Node verifies only the certificate of the first handshake.
 * In a second handshake, a client could send a self-signed certificate with the name of a store.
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
    // Ignore errors such as a reset by the client: the `close` event follows, and does the cleanup.
    secured.on("error", () => {})
    // The runtime has already checked the certificate. Check again, because a mistake here would open the port to all
    // clients.
    if (needsCertificate && !secured.authorized) onFailed(secured, "handshake")
    else onSecure(secured)
  })
  server.on("tlsClientError", (_error, secured) => {
    // Close the underlying TCP socket too. If it is already closed, it has no remote address, and the lookup finds
    // nothing.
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
        // Bun's TLS server needs the socket to be resumed. Node's server has already begun to read by then.
        setImmediate(() => socket.resume())
      }
      const deadline = setTimeout(() => {
        leave()
        onFailed(socket, "silent")
      }, deadlineMs)
      socket.setKeepAlive(true, TCP_KEEPALIVE_MS)
      socket.on("data", onFirst)
      socket.once("end", () => {
        // Close the socket of a client that half-closes before the handshake, because it would otherwise stay open.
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
