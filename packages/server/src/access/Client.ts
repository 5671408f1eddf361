/** A client that this process knows, and what it may do. */
import { type ApiVersion, type KeyRange, PERMISSION_DENIED } from "@reefkv/wire"
import type { CertificateGrant, Grant } from "./Grant.ts"
import { type KeyRight, KeyRights } from "./KeyRights.ts"

/**
 * The access level that a gRPC method or an HTTP path requires. Each level includes the levels listed before it.
 *
 * - `any`: any authenticated client. The responses say where data is, but contain no data.
 * - `admin`: methods that show or change the cluster.
 * - `server`: methods that only stores and schedulers call.
 */
export type Level = "any" | "admin" | "server"
const order: Readonly<Record<Level, number>> = { any: 0, admin: 1, server: 2 }

export class Client {
  readonly level: Level
  /** When the client's token expires, in milliseconds since the epoch. Infinite for a certificate. */
  readonly expiresMs: number
  /** Names the client in error messages, such as `the token "shop"`. */
  private readonly who: string
  private readonly keys: KeyRights

  private constructor(who: string, grant: Grant, level: Level, expiresMs: number) {
    this.who = who
    this.level = level
    this.expiresMs = expiresMs
    this.keys = new KeyRights(grant)
  }

  /**
   * Creates the client for a certificate with the common name `name`. Throws an Error if the grant has a key range that
   * cannot be parsed.
   */
  static ofCertificate(name: string, grant: CertificateGrant): Client {
    const level = grant.server ? "server" : grant.admin ? "admin" : "any"
    return new Client(certificateText(name), grant, level, Number.POSITIVE_INFINITY)
  }
  static ofToken(name: string, grant: Grant, expiresMs: number): Client {
    return new Client(`the token ${JSON.stringify(name)}`, grant, grant.admin ? "admin" : "any", expiresMs)
  }

  /** Returns why the client may not use `what`, which is a method or a path. Returns undefined if access is allowed. */
  refusal(needed: Level, what: string): string | undefined {
    if (order[this.level] >= order[needed]) return undefined
    const needs = needed === "admin" ? "an administrator" : "a store or a scheduler"
    return `${PERMISSION_DENIED}${this.who} may not use ${what}: that is for ${needs}`
  }

  /** Calls `KeyRights.refusal`, except for administrators and servers, which may access all keys. */
  refusalOfKeys(
    api: ApiVersion,
    right: KeyRight,
    keys: ReadonlyArray<Uint8Array> = [],
    ranges: ReadonlyArray<KeyRange> = []
  ): string | undefined {
    return this.level === "any" ? this.keys.refusal(this.who, api, right, keys, ranges) : undefined
  }

  /** See `KeyRights.writableIn`. */
  writableIn(api: ApiVersion, range: KeyRange): ((key: Uint8Array) => boolean) | undefined {
    return this.keys.writableIn(api, range)
  }

  /** See `KeyRights.ownExpiries`. */
  ownExpiries(
    api: ApiVersion,
    right: KeyRight,
    ranges: ReadonlyArray<KeyRange>
  ): ((key: Uint8Array) => boolean) | undefined {
    return this.keys.ownExpiries(api, right, ranges)
  }
}

export const certificateText = (name: string): string => `the certificate of ${JSON.stringify(name)}`
