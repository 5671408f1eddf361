/** Lets the runtime verify a certificate, in a TLS handshake of the process with itself. It opens no socket. */
import { Duplex } from "node:stream"
import { connect, createServer } from "node:tls"
import type { Certificates } from "@reefkv/rpc"

/** The bound only catches a hang. It never decides about a certificate. */
const handshakeMsMax = 10_000

/** The runtime's error code for each role of the certificate, or undefined if the other side accepts it. */
export interface Refusals {
  readonly server: string | undefined
  readonly client: string | undefined
}

/** Does not check the host name. Rejects if the handshake has no result. */
export const tryHandshake = ({ ca, cert, context, key }: Certificates): Promise<Refusals> => {
  const endTo = (other: () => Duplex): Duplex =>
    new Duplex({
      read: () => {},
      write: (chunk, _, done) => {
        setImmediate(() => other().destroyed || other().push(chunk))
        done()
      }
    })
  const serverEnd: Duplex = endTo(() => clientEnd)
  const clientEnd: Duplex = endTo(() => serverEnd)
  const opened = [serverEnd, clientEnd]
  let timer: ReturnType<typeof setTimeout> | undefined
  return new Promise<Refusals>((resolve, reject) => {
    timer = setTimeout(() => reject(new Error("the trial handshake timed out")), handshakeMsMax)
    const asksClient = ca !== undefined
    const found = new Map<keyof Refusals, string | undefined>(asksClient ? [] : [["client", undefined]])
    const settle = (role: keyof Refusals, code: string | undefined) => {
      if (!found.has(role)) found.set(role, code)
      if (found.size === 2) resolve({ server: found.get("server"), client: found.get("client") })
    }
    const fail = ({ code, message }: NodeJS.ErrnoException) => {
      for (const role of ["server", "client"] as const) settle(role, code ?? message)
    }
    // Neither side aborts the handshake for a refused certificate, so that one handshake checks both roles.
    const server = createServer({ ca, cert, key, requestCert: asksClient, rejectUnauthorized: false })
    server.on("tlsClientError", fail).on("secureConnection", (secured) => {
      opened.push(secured.on("error", fail))
      settle("client", secured.authorized ? undefined : String(secured.authorizationError))
    })
    server.emit("connection", serverEnd)
    const client = connect(
      { socket: clientEnd, secureContext: context, rejectUnauthorized: false, checkServerIdentity: () => undefined },
      () => settle("server", client.authorized ? undefined : String(client.authorizationError))
    )
    opened.push(client.on("error", fail))
  }).finally(() => {
    clearTimeout(timer)
    for (const stream of opened.toReversed()) stream.destroy()
  })
}
