/** The configuration keys for TLS, of stores and schedulers. The names are those of TiKV and PD. */
import { durationMs, list, text } from "./key.ts"

export const securityKeys = {
  caPath: text(
    "",
    "A PEM file with the CA. With it, clients need a certificate that this CA has signed; empty means that they need none."
  ),
  certPath: text("", "A PEM file with the certificate of this process. With it, all ports use TLS, and nothing else."),
  keyPath: text(
    "",
    "A PEM file with the private key of the certificate. All three files are read again when they change."
  ),
  certEndWarningMs: durationMs(
    28 * 86_400_000,
    "How long before its end a certificate is announced in the log and the status. In the last seventh of this time, or of a shorter life, the cluster does not count as well. Lower it for certificates that are renewed every few days."
  ),
  certAllowedCn: list(
    [],
    "The common names of certificates that are accepted, those of stores and schedulers too; empty means all."
  ),
  rightsPath: text(
    "",
    "A TOML file with what each client may do, by the common name of its certificate; empty means that all may do everything. It is read again when it changes."
  ),
  tokenKeyPath: text(
    "",
    "A PEM file with the public keys of tokens. With it, clients can connect with a token instead of a certificate. It is read again when it changes; an empty file ends all tokens."
  )
}
