/** Translates the error codes of the runtimes' TLS libraries into messages that say what to change. */

const closedText = "the server closed the connection; it may not accept this client's certificate"

const problems: ReadonlyArray<readonly [pattern: RegExp, text: string]> = [
  [
    /UNABLE_TO_GET_ISSUER_CERT(?!_LOCALLY)|unable to get issuer certificate/i,
    "the given CA is an intermediate of the server's chain: add its root to the CA file"
  ],
  [
    /SELF_SIGNED|SELF-SIGNED|self.signed|UNABLE_TO_(GET_ISSUER|VERIFY)|unable to (get .*issuer|verify)|CERT_SIGNATURE_FAILURE|certificate signature failure/i,
    "the server's certificate is not signed by the given CA"
  ],
  [/CERT_HAS_EXPIRED|certificate has expired/i, "the server's certificate has expired"],
  [
    /CERT_NOT_YET_VALID|certificate is not yet valid/i,
    "the server's certificate is not valid yet: check its start and this machine's clock"
  ],
  [
    /INVALID_PURPOSE|(unsupported|unsuitable) certificate purpose/i,
    "the server's certificate is not valid for a server: it needs the extended key usage serverAuth"
  ],
  [/CERTIFICATE_REQUIRED/i, "the server accepts only clients with a certificate: give cert and key"],
  [
    /ALERT_UNKNOWN_CA|ALERT_BAD_CERTIFICATE|ALERT_DECRYPT_ERROR|alert (unknown ca|bad certificate|decrypt error)/i,
    "the server does not accept this client's certificate: its CA has not signed it"
  ],
  [/ALERT_CERTIFICATE_EXPIRED|alert certificate expired/i, "this client's certificate has expired"],
  [
    /WRONG_VERSION_NUMBER|wrong version number|HTTP_REQUEST|packet length too long/i,
    "the server does not use TLS on this port: connect without it"
  ],
  // These are the HTTP clients' words for a connection that was closed after the handshake.
  [/socket hang up|socket connection was closed unexpectedly/i, closedText]
]

/**
 * Node's words: `Host: a. is not in the cert's altnames: DNS:b`, `IP: 10.0.0.1 is not in the cert's list: 10.0.0.2`.
 */
const wrongName = /(?:Host|IP): (\S+?)\.? is not (?:in the )?cert's [^:]+: (.*?)(?:\. Resolution note|$)/

/**
 * Matches the errors for a server that closed the connection without giving a reason. The explanation is then a guess.
 */
const isClosed = /Last error: (Failed to connect|Protocol error)/

/**
 * Explains a connection error that TLS may have caused. Returns undefined for other errors. `usesTls` says whether this
 * client uses TLS.
 */
export const connectionProblem = (message: string, usesTls: boolean): string | undefined => {
  if (!usesTls) {
    return isClosed.test(message)
      ? "the server does not answer in gRPC; it may need TLS, which this client does not use"
      : undefined
  }
  if (isClosed.test(message)) return closedText
  const name = wrongName.exec(message)
  if (name !== null) return `the server's certificate is not for ${name[1]}, but for ${name[2] || "no address"}`
  return problems.find(([pattern]) => pattern.test(message))?.[1]
}
