/**
 * Custom grpc-js credentials, which use each TCP connection either as it is or with TLS. They solve three problems:
 *
 * - grpc-js keeps the process alive while a connection has a stream, and clients keep idle streams open between calls.
 *   Only the credentials can reach a connection's socket to unref it.
 * - grpc-js passes the host to TLS as the server name, which runtimes refuse for an IP address. Stores and schedulers
 *   are mostly addressed by IP. So the TLS connection is opened here, with the current certificates.
 * - grpc-js waits indefinitely for the server's side of a handshake, and opens no other connection meanwhile. A frozen
 *   machine accepts connections but never responds, so `onSocket` lets the channel time out the handshake.
 */
import { isIP, type Socket } from "node:net"
import { checkServerIdentity, connect as connectTls, type TLSSocket } from "node:tls"
import * as grpc from "@grpc/grpc-js"
import type { Tls } from "./tls/Tls.ts"

export interface CredentialsOptions {
  /** The server's host, without the port and without IPv6 brackets. */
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

/** Stops the socket from keeping the process alive. */
const release = (socket: Socket): void => {
  socket.unref()
  // Disable `ref`, because the HTTP/2 session would call it for its first stream.
  socket.ref = () => socket
}

/** Performs the TLS handshake, and returns the secure socket. Rejects if either side does not accept the other. */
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
