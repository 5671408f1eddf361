/**
 * Watches the files of the section [security] for problems, such as a certificate that expires soon. Each problem is
 * shown in the status, and logged when it first appears.
 */
import { X509Certificate } from "node:crypto"
import { isIP } from "node:net"
import { checkServerIdentity } from "node:tls"
import type { Tls } from "@reefkv/rpc"
import { endWarnings } from "@reefkv/rpc"
import { type Notice, Notices } from "@reefkv/scheduler"
import { Clock, Effect, type Scope } from "effect"

/** How often the files are checked, even if the process gets no requests. */
const lookEveryMs = 1_000

export interface WatchedSecurity {
  readonly tls: Tls
  /** The `host:port` at which others connect to this process. */
  readonly address: string
  readonly endWarningMs: number
  /**
   * Returns the notices about renewals, access rights and tokens. They are not logged here, because the code that
   * reloads those files logs their changes.
   */
  readonly ofRights: () => ReadonlyArray<Notice>
}

/** Makes the notice for a file that cannot be used, from a text that `FileValue.problems` has returned. */
export const unusableFile = (text: string): Notice => ({
  kind: "unusable-file",
  text,
  advice: "Correct the file; it is reloaded automatically. Do that before you restart the process."
})

const hostOf = (address: string): string => address.replace(/:\d+$/, "").replace(/^\[|\]$/g, "")

/** Returns why a client that connects to `address` would refuse the certificate, or undefined. */
export const addressProblem = (own: X509Certificate, address: string): string | undefined => {
  const host = hostOf(address)
  // Skip the check for a process that listens on all addresses and advertises none, because it does not know under
  // which names it is reached.
  if (["", "0.0.0.0", "::"].includes(host)) return undefined
  const isNamed =
    isIP(host) === 0 ? checkServerIdentity(host, own.toLegacyObject()) === undefined : own.checkIP(host) !== undefined
  return isNamed
    ? undefined
    : `the certificate is not for the address ${host}, but for ${own.subjectAltName || "no address"}`
}

const addressNotices = (cert: string, address: string): ReadonlyArray<Notice> => {
  const text = addressProblem(new X509Certificate(cert), address)
  if (text === undefined) return []
  const advice = `Others cannot connect to this address. Add it with \`reefkv ctl certs FOLDER --hosts ${hostOf(address)}\`, and replace the file of security.cert-path.`
  return [{ kind: "unusable-file", text, advice }]
}

export const watchSecurity = Effect.fnUntraced(function* ({
  address,
  endWarningMs,
  ofRights,
  tls
}: WatchedSecurity): Effect.fn.Return<void, never, Scope.Scope> {
  let ofAddress: { readonly cert: string; readonly notices: ReadonlyArray<Notice> } | undefined
  let ofCertificates: ReadonlyArray<Notice> = []
  let all: ReadonlyArray<Notice> = []
  const look = Effect.gen(function* () {
    const certificates = tls.current()
    const { cert = "" } = certificates
    if (ofAddress?.cert !== cert) ofAddress = { cert, notices: addressNotices(cert, address) }
    const ends = endWarnings(certificates, yield* Clock.currentTimeMillis, endWarningMs).map(
      ({ advice, isUrgent, text }): Notice => ({
        kind: isUrgent ? "certificate-last-days" : "certificate-ends",
        text,
        advice
      })
    )
    const logged = ofCertificates
    ofCertificates = [...ofAddress.notices, ...ends]
    all = [...ofRights(), ...(tls.problems?.() ?? []).map(unusableFile), ...ofCertificates]
    for (const { advice, kind, text } of ofCertificates) {
      if (logged.some((one) => one.text === text)) continue
      yield* (kind === "certificate-ends" ? Effect.logWarning : Effect.logError)(`${text}. ${advice}`)
    }
  })
  yield* look
  yield* (yield* Notices).add(() => all)
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.sleep(lookEveryMs), look)))
})
