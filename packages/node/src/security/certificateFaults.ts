/** Finds out why peers and clients would refuse a certificate. The runtime decides, and this file names the cause. */
import { X509Certificate } from "node:crypto"
import type { Certificates } from "@reefkv/rpc"
import { certificatesIn } from "@reefkv/rpc"
import { tryHandshake } from "./tryHandshake.ts"

export interface Fault {
  readonly role: "server" | "client"
  /** `trust` means that no chain leads to a trusted root, which depends on the CA file of the other side. */
  readonly cause: "trust" | "start" | "end" | "other"
  readonly text: string
}

const usageIds = { server: "1.3.6.1.5.5.7.3.1", client: "1.3.6.1.5.5.7.3.2" }
const nameOf = (subject = ""): string => JSON.stringify(subject.replaceAll("\n", ", "))

const explain = (role: Fault["role"], code: string, { ca, cert = "" }: Certificates): Omit<Fault, "role"> => {
  const own = new X509Certificate(cert)
  // The runtime reports only one error, so an unknown issuer can hide these two.
  if (own.keyUsage?.includes(usageIds[role]) === false) {
    return { cause: "other", text: `it lacks the extended key usage ${role}Auth` }
  }
  const startText = (one: X509Certificate) => `is not valid before ${new Date(one.validFrom).toISOString()}`
  if (Date.parse(own.validFrom) > Date.now()) return { cause: "start", text: `it ${startText(own)}` }
  const known = [...certificatesIn(cert), ...certificatesIn(ca)]
  const chain = new Set([own])
  for (const one of chain) for (const other of known) if (one.issuer === other.subject) chain.add(other)
  if (code === "CERT_NOT_YET_VALID") {
    const early = [...chain].find(({ validFrom }) => Date.parse(validFrom) > Date.now())
    return { cause: "start", text: early ? `${nameOf(early.subject)} ${startText(early)}` : "it is not valid yet" }
  }
  if (code === "CERT_HAS_EXPIRED") {
    const { subject, validTo } = [...chain].find((one) => Date.parse(one.validTo) <= Date.now()) ?? own
    return { cause: "end", text: `${nameOf(subject)} expired at ${new Date(validTo).toISOString()}` }
  }
  if (/UNABLE_TO_(GET_ISSUER|VERIFY)|SELF_SIGNED|CERT_SIGNATURE_FAILURE/.test(code)) {
    const roots = ca === undefined ? "of the system" : "in security.ca-path"
    const issuer = nameOf([...chain].at(-1)?.issuer)
    return {
      cause: "trust",
      text: `it has no chain to a root ${roots}: an intermediate certificate or the CA is missing, at ${issuer}`
    }
  }
  const text = /PURPOSE|KEY_USAGE/.test(code)
    ? `its key usage, or the usage or the basic constraints of a CA in its chain, do not allow ${role}Auth`
    : "its chain is invalid, for example by a CA's name constraints or path length, or by an unknown critical extension"
  return { cause: "other", text: `${text} (${code})` }
}

export const faultsOf = async (certificates: Certificates): Promise<ReadonlyArray<Fault>> => {
  const refusals = await tryHandshake(certificates)
  return (["server", "client"] as const).flatMap((role) => {
    const code = refusals[role]
    return code === undefined ? [] : [{ role, ...explain(role, code, certificates) }]
  })
}

/**
 * Returns the faults of a new certificate in the roles in which the old one works. An old certificate that this process
 * does not trust may still work, because the other side can have another CA file.
 */
export const addedFaults = (old: ReadonlyArray<Fault>, next: ReadonlyArray<Fault>): ReadonlyArray<Fault> =>
  next.filter(({ cause, role }) => {
    const before = old.find((one) => one.role === role)
    return before === undefined || (before.cause === "trust" && cause !== "trust")
  })
