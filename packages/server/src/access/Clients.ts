/**
 * Identifies the client of a request, by its token or by the common name in its certificate. If a request has both,
 * only the token counts, so that a program whose certificate has many rights can restrict itself to fewer.
 */
import type { KeyObject } from "node:crypto"
import { tokenHeader, verifyToken } from "@reefkv/rpc"
import { messageOf } from "@reefkv/wire"
import { FORWARDED_HEADER } from "../contract/forwarded.ts"
import { Client, certificateText } from "./Client.ts"
import { Claims, decode, decodeStrictly, Grant } from "./Grant.ts"
import { TokenTime } from "./TokenTime.ts"

/**
 * The size of the cache of verified tokens. A full cache is cleared. Invalid tokens are not cached, so they cannot fill
 * it.
 */
const TOKENS_MAX = 4_096

export interface AccessRules {
  /**
   * The common names of the certificates that are accepted, or undefined to accept every name. Corresponds to
   * `security.cert-allowed-cn` of TiKV and PD.
   */
  readonly allowedNames: ReadonlySet<string> | undefined
  /**
   * The clients by the common name of their certificate. Undefined if no access rights are configured; every accepted
   * certificate may then do everything.
   */
  readonly certificates: ReadonlyMap<string, Client> | undefined
  /** The keys that verify the signatures of tokens. Undefined if tokens are not enabled. */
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

  /** `current` returns the rules in force. It must return the same object for as long as no rule has changed. */
  constructor(current: () => AccessRules, nowMs: () => number) {
    this.current = current
    this.time = new TokenTime(nowMs)
    this.used = current()
  }

  /** Whether tokens are enabled, in which case clients may connect without a certificate. */
  get acceptsTokens(): boolean {
    return this.used.tokenKeys !== undefined
  }

  /**
   * Returns the client, or the reason why the caller is not accepted. Call this for each request, because tokens expire
   * and rules change.
   */
  of(caller: Caller): Client | string {
    const rules = this.current()
    if (rules !== this.used) {
      this.used = rules
      this.tokens.clear()
    }
    const header = rules.tokenKeys === undefined ? undefined : caller.metadata(tokenHeader)
    if (header !== undefined) return this.ofToken(rules.tokenKeys ?? [], header)
    const client = ofCertificate(rules, caller.certificateName)
    return typeof client === "string" && caller.metadata(FORWARDED_HEADER) !== undefined ? ofForwarder(client) : client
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

/** A forwarded request has the certificate of the scheduler that forwards it, which its client cannot know. */
const ofForwarder = (refusal: string): string =>
  `the leader refuses the scheduler that forwards this request: ${refusal}. If that common name is new, give it to all servers, or list it with \`server = true\`, before you restart a process.`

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

/**
 * Verifies a token, and returns its client or the reason for refusing it. The reason is logged, so it must never
 * contain any part of the token.
 */
const readToken = (keys: ReadonlyArray<KeyObject>, header: string): Client | string => {
  if (keys.length === 0) return "no token is accepted: the security.token-key-path file is empty"
  const claims = verifyToken(keys, header.replace(/^bearer +/i, ""))
  if (claims === undefined) return "the token is not valid: no key of security.token-key-path has signed it"
  try {
    const { exp, rights, sub } = decode(Claims, claims)
    return Client.ofToken(sub, decodeStrictly(Grant, rights), exp * 1_000)
  } catch (error) {
    return `the token has no valid rights: ${messageOf(error)}`
  }
}
