/** Finds out when the certificates of a process or a client expire, and builds the warnings about that. */
import type { X509Certificate } from "node:crypto"
import { certificatesIn } from "./bundle.ts"
import type { Certificates } from "./Tls.ts"

const dayMs = 86_400_000
/**
 * How long before the expiry the warnings start. It is less than 30 days, because automatic renewal tools renew 30 days
 * ahead.
 */
const endWarningMsDefault = 28 * dayMs
/**
 * The final fraction of the warning period in which a warning is urgent: four days of four weeks. If the process's own
 * certificate lives shorter than the warning period, a tool usually renews it, so the fraction applies to its lifetime
 * instead.
 */
const urgentShare = 1 / 7

export interface CertificateEnd {
  readonly role: "own" | "authority"
  /** The common name. */
  readonly name: string
  readonly endMs: number
  readonly lifeMs: number
  /**
   * False for an authority that may be left over from a change of authorities: it has not signed the own certificate,
   * and another authority expires later.
   */
  readonly isNeeded: boolean
}

const endOf = ({ validTo }: X509Certificate): number => new Date(validTo).getTime()
const nameOf = ({ subject = "" }: X509Certificate): string => /^CN=(.+)$/m.exec(subject)?.[1] ?? subject

const findEnds = ({ ca, cert }: Certificates): ReadonlyArray<CertificateEnd> => {
  const chain = certificatesIn(cert)
  const trusted = certificatesIn(ca).toSorted((a, b) => endOf(b) - endOf(a))
  const isSame = (a: X509Certificate, b: X509Certificate) => a.subject === b.subject && a.publicKey.equals(b.publicKey)
  // The file may hold both the old and the renewed certificate of an authority. Keep only the one that expires last.
  const authorities = trusted.filter((one, at) => !trusted.slice(0, at).some((later) => isSame(one, later)))
  const needed = new Set(chain)
  for (const one of needed) {
    const issuer = authorities.find((other) => one.issuer === other.subject && one.verify(other.publicKey))
    if (issuer !== undefined) needed.add(issuer)
  }
  // The authority that expires last is always needed, because after its expiry no server can be trusted.
  if (authorities[0] !== undefined) needed.add(authorities[0])
  return [...chain, ...authorities].map((one) => ({
    role: one === chain[0] ? "own" : "authority",
    name: nameOf(one),
    endMs: endOf(one),
    lifeMs: endOf(one) - new Date(one.validFrom).getTime(),
    isNeeded: needed.has(one)
  }))
}

const known = new WeakMap<Certificates, ReadonlyArray<CertificateEnd>>()

export const certificateEnds = (certificates: Certificates): ReadonlyArray<CertificateEnd> =>
  known.getOrInsertComputed(certificates, () => findEnds(certificates))

export interface EndWarning {
  readonly isUrgent: boolean
  /** The warning. Its text changes once a day, so a log that suppresses repeated texts shows it daily. */
  readonly text: string
  readonly advice: string
}

const whenText = (endMs: number, nowMs: number): string => {
  const at = `${new Date(endMs).toISOString().slice(0, 16).replace("T", " ")} UTC`
  if (endMs <= nowMs) return `has ended at ${at}`
  const days = Math.ceil((endMs - nowMs) / dayMs)
  return `ends within ${days === 1 ? "a day" : `${days} days`}, at ${at}`
}

/** Returns warnings for the certificates that expire within `warningMs`, the earliest first. */
export const endWarnings = (
  certificates: Certificates,
  nowMs: number,
  warningMs: number = endWarningMsDefault
): ReadonlyArray<EndWarning> =>
  certificateEnds(certificates)
    .filter(({ endMs, isNeeded }) => endMs - nowMs < warningMs && (isNeeded || endMs > nowMs))
    .toSorted((a, b) => a.endMs - b.endMs)
    .map(({ endMs, isNeeded, lifeMs, name, role }) => ({
      isUrgent: isNeeded && endMs - nowMs <= (role === "own" ? Math.min(warningMs, lifeMs) : warningMs) * urgentShare,
      text: `the certificate of ${role === "own" ? "" : "the authority "}${JSON.stringify(name)} ${whenText(endMs, nowMs)}`,
      advice:
        "After its end, no new connection can be made with it. Renew it, as with `reefkv ctl certs --renew`, and replace its file."
    }))
