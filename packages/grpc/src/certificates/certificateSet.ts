/**
 * A folder with the certificates of a cluster: `ca`, `server` and one for each client, in `NAME.pem` and `NAME-key.pem`. `token`
 * is a pair of keys for tokens.
 *
 * Existing files are kept, so clients can be added, and the same authority makes a deleted certificate anew.
 */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { makeDirectory, writeWholeFile } from "@reefkv/disk"
import { readPem } from "../tls/readPem.ts"
import { makeTokenKeys } from "../tokens/token.ts"

/** Paths. */
export interface Pems {
  readonly ca: string
  readonly cert: string
  readonly key: string
}

export interface CertificateSetOptions {
  /** Host names and IP addresses of the machines with stores and schedulers. Those of this machine are added. */
  readonly hosts: ReadonlyArray<string>
  /** The common names of the clients. */
  readonly clients: ReadonlyArray<string>
  readonly days: number
}

const localHosts = ["localhost", "127.0.0.1", "::1"]
/** The authority must outlive what it signs. */
export const authorityDays = 3650
/** Only for the owner: a private key. */
const keyMode = 0o600

/** The files of one member of the set: `server`, or a client. */
export const filesIn = (folder: string, name: string): Pems => ({
  ca: join(folder, "ca.pem"),
  cert: join(folder, `${name}.pem`),
  key: join(folder, `${name}-key.pem`)
})

/** Returns the names of the certificates that were made; the others existed. Rejects if a file cannot be written. */
export const makeCertificateSet = async (
  folder: string,
  { clients, days, hosts }: CertificateSetOptions
): Promise<ReadonlyArray<string>> => {
  // Few commands need the library, so it is loaded here.
  const { issue, makeAuthority } = await import("./makeCertificates.ts")
  const made: Array<string> = []
  // Other users may read the certificates; the keys have a mode of their own.
  makeDirectory(folder, 0o777)
  const ensure = async (name: string, make: () => ReturnType<typeof makeAuthority>) => {
    const { cert, key } = filesIn(folder, name)
    if (existsSync(cert)) return
    const pair = await make()
    // The key first: a certificate that exists is not made again.
    writeWholeFile(key, pair.key, keyMode)
    writeWholeFile(cert, pair.cert, 0o666)
    made.push(name)
  }
  await ensure("ca", () => makeAuthority("ReefKV cluster", authorityDays))
  const ca = filesIn(folder, "ca")
  // The guide says to keep this key elsewhere.
  const authority = () => {
    if (!existsSync(ca.key))
      throw new Error("a new certificate needs ca-key.pem, the key of the authority: put it back")
    return { cert: readPem(ca.cert), key: readPem(ca.key) }
  }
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
