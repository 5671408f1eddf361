/** The TLS configuration keys of stores and schedulers. The names are the same as in TiKV and PD. */
import { durationMs, flag, list, text } from "./key.ts"

export const securityKeys = {
  caPath: text(
    "",
    "A PEM file with the certificate of the CA. If it is set, clients need a certificate that this CA has signed."
  ),
  certPath: text("", "A PEM file with the certificate of this process. If it is set, all ports accept only TLS."),
  keyPath: text(
    "",
    "A PEM file with the private key of the certificate. The CA, the certificate and the key are read again when their files change."
  ),
  certEndWarningMs: durationMs(
    28 * 86_400_000,
    "The log and the status warn this long before a certificate expires. The warning becomes a failure in the last seventh of this time, or in the last seventh of the certificate's lifetime if that is shorter. Lower it for certificates that are renewed every few days."
  ),
  certAllowedCn: list(
    [],
    "The common names of the certificates that are accepted. Include those of the stores and schedulers. Without it, all names are accepted."
  ),
  rightsPath: text(
    "",
    "A TOML file with the rights of each client, listed by the common name of its certificate. Without this file, every client may do everything. The file is read again when it changes."
  ),
  tokenKeyPath: text(
    "",
    "A PEM file with the public keys that verify tokens. If it is set, clients can connect with a token instead of a certificate. The file is read again when it changes, and an empty file revokes all tokens."
  ),
  insecure: {
    ...flag(
      false,
      "Allows addresses other than loopback without security.ca-path. Every machine that can reach them can then read and change all data. Certificates that are set still apply. The short flag is --insecure."
    ),
    isSwitch: true as const
  }
}
