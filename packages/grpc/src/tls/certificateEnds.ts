/** When the certificates of a process or a client end, and the words that announce it. */
import { X509Certificate } from "node:crypto"
import type { Certificates } from "./Tls.ts"

const dayMs = 86_400_000
/** Less than 30 days, because tools that renew certificates by themselves do so 30 days ahead. */
const endWarningMsDefault = 28 * dayMs
/**
 * The last part of the time of warnings is urgent: four days of four weeks. An own certificate with a shorter life is usually renewed by a
 * tool, so it is urgent only in that share of its life.
 */
const urgentShare = 1 / 7

export interface CertificateEnd {
  readonly role: "own" | "authority"
  /** The common name. */
  readonly name: string
  readonly endMs: number
  readonly lifeMs: number
  /** False for one of several authorities that has not signed the own certificate: it may be left from a change of authorities. */
  readonly isNeeded: boolean
}

/** Runtimes pass over a block that is no certificate, and so does this. */
const certificatesIn = (pem = ""): ReadonlyArray<X509Certificate> =>
  (pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).flatMap((block) => {
    try {
      return [new X509Certificate(block)]
    } catch {
      return []
    }
  })

const endOf = ({ validTo }: X509Certificate): number => new Date(validTo).getTime()
const nameOf = ({ subject = "" }: X509Certificate): string => /^CN=(.+)$/m.exec(subject)?.[1] ?? subject

const findEnds = ({ ca, cert }: Certificates): ReadonlyArray<CertificateEnd> => {
  const chain = certificatesIn(cert)
  const trusted = certificatesIn(ca).toSorted((a, b) => endOf(b) - endOf(a))
  const isSame = (a: X509Certificate, b: X509Certificate) => a.subject === b.subject && a.publicKey.equals(b.publicKey)
  // A renewed authority may stand beside its old certificate.
  const authorities = trusted.filter((one, at) => !trusted.slice(0, at).some((later) => isSame(one, later)))
  const needed = new Set(chain)
  for (const one of needed) {
    const issuer = authorities.find((other) => one.issuer === other.subject && one.verify(other.publicKey))
    if (issuer !== undefined) needed.add(issuer)
  }
  // If even the last one ends, no server can be trusted.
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

export const certificateEnds = (certificates: Certificates): ReadonlyArray<CertificateEnd> => {
  const ends = known.get(certificates) ?? findEnds(certificates)
  known.set(certificates, ends)
  return ends
}

export interface EndWarning {
  readonly isUrgent: boolean
  /** It changes once a day, so a log that repeats no text has a line a day. */
  readonly text: string
  readonly advice: string
}

const whenText = (endMs: number, nowMs: number): string => {
  const at = `${new Date(endMs).toISOString().slice(0, 16).replace("T", " ")} UTC`
  if (endMs <= nowMs) return `has ended at ${at}`
  const days = Math.ceil((endMs - nowMs) / dayMs)
  return `ends within ${days === 1 ? "a day" : `${days} days`}, at ${at}`
}

/** For the certificates that end within `warningMs`, the earliest first. */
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
