/** Identifies the client of a connection by its certificate. */
import type { Duplex } from "node:stream"
import { TLSSocket } from "node:tls"

/**
 * Returns the common name in the client's certificate. Returns undefined without TLS, or if the client has no
 * certificate that the CA has signed.
 */
export const certificateNameOf = (connection: Duplex): string | undefined => {
  if (!(connection instanceof TLSSocket) || !connection.authorized) return undefined
  const name: unknown = connection.getPeerCertificate()?.subject?.CN
  // `CN` is an array if the certificate has several common names. That is ambiguous, so no name is accepted.
  return typeof name === "string" && name !== "" ? name : undefined
}
