/**
 * Certificates of an own authority, for a trial, for tests, and for clusters without another source of certificates.
 *
 * Runtimes can check certificates but not make them, and not every machine has `openssl`. So this needs a library: the
 * only well-kept one that uses the keys of the runtime.
 */
import { hasMetadata } from "./reflectMetadata.ts"

// This comment keeps the import above the others.

import { createPublicKey } from "node:crypto"
import { isIP } from "node:net"
import * as x509 from "@peculiar/x509"

if (!hasMetadata()) throw new Error("reflect-metadata is not loaded")

const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" }
const dayMs = 24 * 60 * 60 * 1000
/** Certificates are valid from an hour before, because clocks of machines differ. */
const clockDifferenceMs = 60 * 60 * 1000

export interface KeyPair {
  /** Both are PEM text. */
  readonly cert: string
  readonly key: string
}

export interface Issue {
  /** The common name: who it is. */
  readonly name: string
  /** Host names and IP addresses of a server. A client needs none. */
  readonly hosts?: ReadonlyArray<string>
  readonly days: number
  /** The private key of the certificate that this one replaces, as PEM text. Default: a new one. */
  readonly key?: string
}

const validity = (days: number) => {
  const nowMs = Date.now()
  return { notBefore: new Date(nowMs - clockDifferenceMs), notAfter: new Date(nowMs + days * dayMs) }
}

const keysOf = async (pem: string | undefined): Promise<CryptoKeyPair> => {
  if (pem === undefined) return crypto.subtle.generateKey(algorithm, true, ["sign", "verify"])
  const spki = new Uint8Array(createPublicKey(pem).export({ type: "spki", format: "der" }))
  return {
    privateKey: await crypto.subtle.importKey("pkcs8", x509.PemConverter.decodeFirst(pem), algorithm, true, ["sign"]),
    publicKey: await crypto.subtle.importKey("spki", spki, algorithm, true, ["verify"])
  }
}
const keyText = async (key: CryptoKey): Promise<string> =>
  `${x509.PemConverter.encode(await crypto.subtle.exportKey("pkcs8", key), "PRIVATE KEY")}\n`
const certText = (cert: x509.X509Certificate): string => `${cert.toString("pem")}\n`
const nameOf = (name: string): x509.JsonName => [{ CN: [name] }]

/** With the `key` of an authority of this name, all that the old one has signed stays valid. */
export const makeAuthority = async (name: string, days: number, key?: string): Promise<KeyPair> => {
  const keys = await keysOf(key)
  const cert = await x509.X509CertificateGenerator.createSelfSigned({
    name: nameOf(name),
    keys,
    signingAlgorithm: algorithm,
    ...validity(days),
    extensions: [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey)
    ]
  })
  return { cert: certText(cert), key: await keyText(keys.privateKey) }
}

/**
 * With hosts it is for a server, which is a client of other servers too. Without hosts it is only for a client: some TLS libraries take
 * the common name for a host name, and a client could then pose as the server of that name.
 */
export const issue = async (authority: KeyPair, { days, hosts = [], key, name }: Issue): Promise<KeyPair> => {
  const ca = new x509.X509Certificate(authority.cert)
  const { privateKey: signingKey } = await keysOf(authority.key)
  const keys = await keysOf(key)
  const names = hosts.map((host) => ({ type: isIP(host) === 0 ? "dns" : "ip", value: host }) as const)
  const { clientAuth, serverAuth } = x509.ExtendedKeyUsage
  const cert = await x509.X509CertificateGenerator.create({
    subject: nameOf(name),
    issuer: ca.subject,
    publicKey: keys.publicKey,
    signingKey,
    signingAlgorithm: algorithm,
    ...validity(days),
    extensions: [
      new x509.BasicConstraintsExtension(false),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(names.length === 0 ? [clientAuth] : [serverAuth, clientAuth]),
      await x509.AuthorityKeyIdentifierExtension.create(ca.publicKey),
      ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)])
    ]
  })
  return { cert: certText(cert), key: await keyText(keys.privateKey) }
}

/** The host names and IP addresses of a certificate. */
export const hostsOf = (cert: string): ReadonlyArray<string> =>
  new x509.X509Certificate(cert)
    .getExtension(x509.SubjectAlternativeNameExtension)
    ?.names.items.map(({ value }) => value) ?? []
