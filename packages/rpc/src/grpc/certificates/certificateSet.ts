/**
 * A folder with the certificates of a cluster: `ca`, `server` and one for each client, in `NAME.pem` and
 * `NAME-key.pem`. `token` is the key pair that signs tokens.
 *
 * Existing files are kept. So clients can be added later, and a deleted certificate is reissued by the same authority.
 * A certificate that is renewed or gets another host keeps its key, so only one file has to be replaced.
 */
import { createPrivateKey, X509Certificate } from "node:crypto"
import { existsSync } from "node:fs"
import { isIP } from "node:net"
import { join } from "node:path"
import { makeDirectory, writeWholeFile } from "@reefkv/base"
import { certificatesIn, readBundle } from "../tls/bundle.ts"
import { readPem } from "../tls/readPem.ts"
import { makeTokenKeys } from "../tokens/token.ts"

/** The paths of the PEM files that one server or client needs. */
export interface Pems {
  readonly ca: string
  readonly cert: string
  readonly key: string
}

export interface CertificateSetOptions {
  /**
   * The host names and IP addresses of the machines with stores and schedulers. The loopback names and addresses are
   * always added.
   */
  readonly hosts: ReadonlyArray<string>
  /** The common names of the clients. */
  readonly clients: ReadonlyArray<string>
  readonly days: number
  /** The entries of `hosts` to add to an existing server certificate. Default: none. */
  readonly addedHosts?: ReadonlyArray<string>
  /**
   * Renews the existing certificates of the servers and of `clients` for `days` from now. Also renews the authority if
   * it would expire before them.
   */
  readonly renews?: boolean
}

const localHosts = ["localhost", "127.0.0.1", "::1"]
const authorityName = "ReefKV cluster"
const dayMs = 86_400_000
/** The validity of the authority, which must outlive the certificates that it signs. */
export const authorityDays = 3650
/** The file mode of a private key, which only its owner may read. */
const keyMode = 0o600

const daysLeft = ({ validTo }: X509Certificate): number => (Date.parse(validTo) - Date.now()) / dayMs
const isMadeHere = ({ subject }: X509Certificate): boolean => subject === `CN=${authorityName}`

/** The files of one member of the set: `server`, or a client. */
export const filesIn = (folder: string, name: string): Pems => ({
  ca: join(folder, "ca.pem"),
  cert: join(folder, `${name}.pem`),
  key: join(folder, `${name}-key.pem`)
})

/** Returns the names of the certificates that were made or changed; the others existed. Rejects if a file cannot be written. */
export const makeCertificateSet = async (
  folder: string,
  { addedHosts = [], clients, days, hosts, renews = false }: CertificateSetOptions
): Promise<ReadonlyArray<string>> => {
  // Load the X.509 library lazily, because few commands need it.
  const { hostsOf, issue, makeAuthority } = await import("./makeCertificates.ts")
  const made: Array<string> = []
  // Other users may read the certificates; the keys have a mode of their own.
  makeDirectory(folder, 0o777)
  const ensure = async (name: string, make: () => ReturnType<typeof makeAuthority>) => {
    const { cert, key } = filesIn(folder, name)
    if (existsSync(cert)) return
    const pair = await make()
    // Write the key first: after a crash, a certificate that exists would not be created again, and would lack its key.
    writeWholeFile(key, pair.key, keyMode)
    writeWholeFile(cert, pair.cert, 0o666)
    made.push(name)
  }
  await ensure("ca", () => makeAuthority(authorityName, authorityDays))
  const ca = filesIn(folder, "ca")
  // Read the authority's key only when it is needed, because the guide advises keeping it elsewhere.
  const authority = () => {
    if (!existsSync(ca.key))
      throw new Error("a new certificate needs ca-key.pem, the key of the authority: put it back")
    const key = readPem(ca.key)
    const privateKey = createPrivateKey(key)
    // During a change of the authority, ca.pem has several certificates.
    const [own] = readBundle(readPem(ca.cert))
      .intact.filter(({ certificate }) => certificate.checkPrivateKey(privateKey))
      .toSorted((a, b) => daysLeft(b.certificate) - daysLeft(a.certificate))
    if (own === undefined) throw new Error("ca-key.pem does not belong to an intact certificate in ca.pem")
    return { cert: own.pem, certificate: own.certificate, key }
  }
  const certificateOf = (name: string) => new X509Certificate(readPem(filesIn(folder, name).cert))
  const replace = (name: string, { cert }: { readonly cert: string }) => {
    writeWholeFile(filesIn(folder, name).cert, cert, 0o666)
    made.push(name)
  }
  const update = async (name: string, wanted: ReadonlyArray<string>) => {
    const { cert, key } = filesIn(folder, name)
    if (!existsSync(cert) || (!renews && wanted.length === 0)) return
    const old = certificateOf(name)
    const lacking = wanted.filter((host) => (isIP(host) === 0 ? old.checkHost(host) : old.checkIP(host)) === undefined)
    if (!renews && lacking.length === 0) return
    // A certificate of an earlier authority in ca.pem moves to the authority of ca-key.pem.
    const signer = certificatesIn(readPem(ca.cert)).find(({ publicKey }) => old.verify(publicKey))
    const isOurs = signer !== undefined && (isMadeHere(signer) || old.verify(authority().certificate.publicKey))
    if (old.subject !== `CN=${name}` || !isOurs) {
      throw new Error(`${name}.pem was not made here with ca.pem, so it is not changed: delete it to get a new one`)
    }
    const all = [...new Set([...hostsOf(readPem(cert)), ...lacking])]
    // Adding a host must not shorten the certificate's validity.
    const validDays = renews ? days : Math.max(days, daysLeft(old))
    replace(name, await issue(authority(), { name, hosts: all, days: validDays, key: readPem(key) }))
  }
  const isEnding = (one: X509Certificate) => isMadeHere(one) && daysLeft(one) < days
  if (renews && !made.includes("ca") && certificatesIn(readPem(ca.cert)).some(isEnding)) {
    const { cert, certificate, key } = authority()
    if (isEnding(certificate)) {
      const renewed = await makeAuthority(authorityName, authorityDays, key)
      replace("ca", { cert: readPem(ca.cert).replace(cert, renewed.cert) })
    }
  }
  await update("server", addedHosts)
  for (const name of clients) await update(name, [])
  await ensure("server", () =>
    issue(authority(), { name: "server", hosts: [...new Set([...localHosts, ...hosts])], days })
  )
  for (const name of clients) await ensure(name, () => issue(authority(), { name, days }))
  await ensure("token", async () => {
    const { privateKey: key, publicKey: cert } = makeTokenKeys()
    return { cert, key }
  })
  return made
}
