/**
 * Creates a private certificate authority and issues certificates, for trials, for tests, and for clusters without
 * another source of certificates.
 *
 * JavaScript runtimes can verify certificates but not create them, and not every machine has `openssl`. This file
 * therefore uses `@peculiar/x509`, the only well-maintained library that works with the runtime's own keys.
 */
import { hasMetadata } from "./reflectMetadata.ts"

// This comment keeps the import above the others.

import { createPublicKey } from "node:crypto"
import { isIP } from "node:net"
import * as x509 from "@peculiar/x509"

if (!hasMetadata()) throw new Error("reflect-metadata is not loaded")

const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" }
const dayMs = 24 * 60 * 60 * 1000
/** Certificates are backdated by an hour, because the clocks of machines differ. */
const clockDifferenceMs = 60 * 60 * 1000

export interface KeyPair {
  /** `cert` and `key` are PEM text. */
  readonly cert: string
  readonly key: string
}

export interface Issue {
  /** The common name, which identifies the certificate's holder. */
  readonly name: string
  /** Host names and IP addresses of a server. A client needs none. */
  readonly hosts?: ReadonlyArray<string>
  readonly days: number
  /** The private key to reuse when a certificate is replaced, as PEM text. Default: a new key. */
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

/**
 * Creates a self-signed authority. To renew an authority, pass its name and `key`; the certificates that it has signed
 * then stay valid.
 */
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
 * Issues a certificate. With `hosts`, it is valid for a server, and also for a client, because servers call each other.
 * Without `hosts`, it is valid only for a client. Some TLS libraries treat the common name as a host name, so a client
 * could otherwise pose as a server of that name.
 */
export const issue = async (authority: KeyPair, { days, hosts = [], key, name }: Issue): Promise<KeyPair> => {
  const ca = new x509.X509Certificate(authority.cert)
  const { privateKey: signingKey } = await keysOf(authority.key)
  const keys = await keysOf(key)
  const names = hosts.map((host) => ({ type: isIP(host) === 0 ? "dns" : "ip", value: host }) as const)
  const { clientAuth, serverAuth } = x509.ExtendedKeyUsage
  const cert = await x509.X509CertificateGenerator.create({
    subject: nameOf(name),
    issuer: ca.subjectName,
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
