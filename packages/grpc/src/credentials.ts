/**
 * How a channel turns a TCP connection into the one that it uses: as it is, or with TLS.
 *
 * - grpc-js keeps the process alive as long as a connection has a stream, and clients have streams that stay open while
 *   they wait for the next call. Only the credentials can reach the socket of a connection.
 * - grpc-js passes the host as a server name to TLS, which runtimes refuse for IP addresses. Stores and schedulers are
 *   mostly known by those. So the TLS connection is opened here, with the certificates of that moment.
 * - grpc-js waits without a limit for the server's side of a handshake, and opens no other connection meanwhile. A frozen machine accepts
 *   connections and says nothing, so `onSocket` lets the channel end that wait.
 */
import { isIP, type Socket } from "node:net"
import { checkServerIdentity, connect as connectTls, type TLSSocket } from "node:tls"
import * as grpc from "@grpc/grpc-js"
import type { Tls } from "./tls/Tls.ts"

export interface CredentialsOptions {
  /** Without port and brackets. */
  readonly host: string
  readonly keepsProcess: boolean
  readonly tls: Tls | undefined
  /** Called with each new TCP connection, before its handshake. */
  readonly onSocket: (socket: Socket) => void
}

export const makeCredentials = ({ host, keepsProcess, onSocket, tls }: CredentialsOptions): grpc.ChannelCredentials => {
  const credentials =
    tls === undefined
      ? grpc.credentials.createInsecure()
      : grpc.credentials.createFromSecureContext(tls.current().context)
  const createConnector = credentials._createSecureConnector.bind(credentials)
  credentials._createSecureConnector = (...args) => {
    const connector = createConnector(...args)
    const connect = connector.connect.bind(connector)
    connector.connect = async (socket) => {
      onSocket(socket)
      if (!keepsProcess) release(socket)
      if (tls === undefined) return connect(socket)
      const secured = await secure(socket, host, tls)
      if (!keepsProcess) release(secured)
      return { socket: secured, secure: true }
    }
    return connector
  }
  return credentials
}

/** The socket no longer keeps the process alive. */
const release = (socket: Socket): void => {
  socket.unref()
  // The HTTP/2 session would call it for its first stream.
  socket.ref = () => socket
}

/** The connection after the handshake. Rejects if one side does not accept the other. */
export const secure = (socket: Socket, host: string, tls: Tls): Promise<TLSSocket> =>
  new Promise((resolve, reject) => {
    const secured = connectTls(
      {
        socket,
        host,
        ...(isIP(host) === 0 ? { servername: host } : {}),
        ALPNProtocols: ["h2"],
        secureContext: tls.current().context,
        checkServerIdentity: (_, certificate) => checkServerIdentity(host, certificate)
      },
      () => resolve(secured)
    )
    secured.on("error", reject)
    socket.once("close", () => reject(new Error("the connection was closed during the TLS handshake")))
  })
