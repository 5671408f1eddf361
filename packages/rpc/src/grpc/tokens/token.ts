/**
 * Signed tokens for clients: JSON Web Tokens (RFC 7519) with Ed25519 signatures (`EdDSA`, RFC 8037). Servers verify
 * them with the public key, without calling any other service.
 *
 * No JWT library is used, because the libraries verify asynchronously, and a server must identify its client before the
 * first request of a stream.
 */
import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject, sign, verify } from "node:crypto"

export interface TokenClaims {
  /** The name of the client, for error messages. */
  readonly sub: string
  /** When the token expires, in seconds since the epoch. */
  readonly exp: number
  /** What the client may do. */
  readonly rights: object
}

/** The longest token that is verified; longer ones are invalid. All headers of a request together may have 64 KiB. */
const TOKEN_BYTES_MAX = 16 * 1024
const algorithm = "EdDSA"
const keyKind = "ed25519"

const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString("base64url")
const decode = (part: string): unknown => JSON.parse(Buffer.from(part, "base64url").toString("utf8"))

/** Generates a key pair for tokens, as PEM text. Servers need only the public key. */
export const makeTokenKeys = (): { readonly publicKey: string; readonly privateKey: string } =>
  generateKeyPairSync(keyKind, {
    publicKeyEncoding: { type: "spki", format: "pem" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" }
  })

const ofRightKind = (key: KeyObject): KeyObject => {
  if (key.asymmetricKeyType !== keyKind) throw new Error(`expected an Ed25519 key, got ${key.asymmetricKeyType}`)
  return key
}

/**
 * Parses the public keys in a PEM text. There may be several, so that a new key can be accepted beside the old key.
 * Throws for other content.
 */
export const readTokenKeys = (pem: string): ReadonlyArray<KeyObject> => {
  if (pem.includes("PRIVATE KEY")) throw new Error("it has the private key, which no server should have")
  const found = pem.match(/-----BEGIN PUBLIC KEY-----[^-]+-----END PUBLIC KEY-----/g) ?? []
  if (found.length === 0) throw new Error("it has no public key in PEM format")
  return found.map((one) => ofRightKind(createPublicKey(one)))
}

/** `privateKey`: PEM text. Throws if it is no Ed25519 key. */
export const signToken = (privateKey: string, claims: TokenClaims): string => {
  const signed = `${encode({ alg: algorithm, typ: "JWT" })}.${encode(claims)}`
  const signature = sign(null, Buffer.from(signed), ofRightKind(createPrivateKey(privateKey)))
  return `${signed}.${signature.toString("base64url")}`
}

/**
 * Returns the token's claims if one of the keys has signed it, and undefined otherwise. The caller must check the
 * claims, including the expiry.
 */
export const verifyToken = (keys: ReadonlyArray<KeyObject>, token: string): unknown => {
  if (token.length > TOKEN_BYTES_MAX) return undefined
  const [header = "", claims = "", signature = "", ...rest] = token.split(".")
  if (signature === "" || rest.length > 0) return undefined
  const signed = Buffer.from(`${header}.${claims}`)
  const bytes = Buffer.from(signature, "base64url")
  try {
    const kind = decode(header)
    if (typeof kind !== "object" || kind === null || !("alg" in kind) || kind.alg !== algorithm) return undefined
    return keys.some((key) => verify(null, signed, key, bytes)) ? decode(claims) : undefined
  } catch {
    return undefined
  }
}
