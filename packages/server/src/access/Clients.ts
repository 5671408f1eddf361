/**
 * Finds out which client sends a request: by its token, or by the common name in its certificate. A token counts alone, so that a
 * program with a certificate of many rights can use fewer.
 */
import type { KeyObject } from "node:crypto"
import { tokenHeader } from "@reefkv/grpc"
import { verifyToken } from "@reefkv/grpc/tokens"
import { Client, certificateText } from "./Client.ts"
import { Claims, decode, decodeStrictly, Grant } from "./Grant.ts"
import { TokenTime } from "./TokenTime.ts"

/** Verified tokens that are remembered; then all are verified anew. Clients without a valid one cannot fill it. */
const TOKENS_MAX = 4_096

export interface AccessRules {
  /** Common names of certificates that are accepted; undefined: all. Source: `security.cert-allowed-cn` of TiKV and PD. */
  readonly allowedNames: ReadonlySet<string> | undefined
  /** By common name. Undefined: there are no rights, and every accepted certificate may do everything. */
  readonly certificates: ReadonlyMap<string, Client> | undefined
  /** The keys that sign tokens; undefined: there are no tokens. */
  readonly tokenKeys: ReadonlyArray<KeyObject> | undefined
}

export interface Caller {
  readonly certificateName: string | undefined
  /** A header, by its lower-case name. */
  metadata(name: string): string | undefined
}

const unlimited = Client.ofCertificate("", { server: true })

export class Clients {
  readonly time: TokenTime
  private readonly current: () => AccessRules
  private used: AccessRules
  private readonly tokens = new Map<string, Client>()

  /** `current`: the same object as long as no rule has changed. */
  constructor(current: () => AccessRules, nowMs: () => number) {
    this.current = current
    this.time = new TokenTime(nowMs)
    this.used = current()
  }

  /** Clients may come without a certificate. */
  get acceptsTokens(): boolean {
    return this.used.tokenKeys !== undefined
  }

  /** The client, or why it is not accepted. To be asked for each request, because tokens expire and rules change. */
  of(caller: Caller): Client | string {
    const rules = this.current()
    if (rules !== this.used) {
      this.used = rules
      this.tokens.clear()
    }
    const header = rules.tokenKeys === undefined ? undefined : caller.metadata(tokenHeader)
    return header === undefined
      ? ofCertificate(rules, caller.certificateName)
      : this.ofToken(rules.tokenKeys ?? [], header)
  }

  private ofToken(keys: ReadonlyArray<KeyObject>, header: string): Client | string {
    const known = this.tokens.get(header)
    const client = known ?? readToken(keys, header)
    if (typeof client === "string") return client
    const nowMs = this.time.nowMs()
    if (client.expiresMs <= nowMs) {
      this.tokens.delete(header)
      return `the token has expired, ${Math.ceil((nowMs - client.expiresMs) / 1000)} s ago: get a new one`
    }
    if (known === undefined) {
      if (this.tokens.size >= TOKENS_MAX) this.tokens.clear()
      this.tokens.set(header, client)
    }
    return client
  }
}

const ofCertificate = (
  { allowedNames, certificates, tokenKeys }: AccessRules,
  name: string | undefined
): Client | string => {
  if (name === undefined) {
    if (allowedNames === undefined && certificates === undefined && tokenKeys === undefined) return unlimited
    const needed = tokenKeys === undefined ? "a certificate" : "a certificate or a token"
    return `a client without ${needed} is not accepted`
  }
  if (allowedNames?.has(name) === false) {
    return `${certificateText(name)} is not accepted: security.cert-allowed-cn does not list its name`
  }
  if (certificates === undefined) return unlimited
  return certificates.get(name) ?? `${certificateText(name)} is not accepted: security.rights-path has no rights for it`
}

/** The reason never has a part of the token, because it is logged. */
const readToken = (keys: ReadonlyArray<KeyObject>, header: string): Client | string => {
  if (keys.length === 0) return "no token is accepted: the security.token-key-path file is empty"
  const claims = verifyToken(keys, header.replace(/^bearer +/i, ""))
  if (claims === undefined) return "the token is not valid: no key of security.token-key-path has signed it"
  try {
    const { exp, rights, sub } = decode(Claims, claims)
    return Client.ofToken(sub, decodeStrictly(Grant, rights), exp * 1_000)
  } catch (error) {
    return `the token has no valid rights: ${error instanceof Error ? error.message : String(error)}`
  }
}
