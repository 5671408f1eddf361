/** A client that this process knows, and what it may do. */
import { type ApiVersion, type KeyRange, PERMISSION_DENIED } from "@reefkv/wire"
import type { CertificateGrant, Grant } from "./Grant.ts"
import { type KeyRight, KeyRights } from "./KeyRights.ts"

/**
 * What a method or a path needs; each includes those before it.
 *
 * - `any`: any known client. The answer tells how to reach the data, and no data.
 * - `admin`: it shows or changes the cluster.
 * - `server`: only stores and schedulers call it.
 */
export type Level = "any" | "admin" | "server"
const order: Readonly<Record<Level, number>> = { any: 0, admin: 1, server: 2 }

export class Client {
  readonly level: Level
  /** After this time, in milliseconds since the epoch, it is not known any more. */
  readonly expiresMs: number
  /** As the subject of a sentence: `the token "shop"`. */
  private readonly who: string
  private readonly keys: KeyRights

  private constructor(who: string, grant: Grant, level: Level, expiresMs: number) {
    this.who = who
    this.level = level
    this.expiresMs = expiresMs
    this.keys = new KeyRights(grant)
  }

  /** `name`: the common name. Throws an Error for a range of keys that cannot be read. */
  static ofCertificate(name: string, grant: CertificateGrant): Client {
    const level = grant.server ? "server" : grant.admin ? "admin" : "any"
    return new Client(certificateText(name), grant, level, Number.POSITIVE_INFINITY)
  }
  static ofToken(name: string, grant: Grant, expiresMs: number): Client {
    return new Client(`the token ${JSON.stringify(name)}`, grant, grant.admin ? "admin" : "any", expiresMs)
  }

  /** Why the client may not use `what`, a method or a path; undefined: it may. */
  refusal(needed: Level, what: string): string | undefined {
    if (order[this.level] >= order[needed]) return undefined
    const needs = needed === "admin" ? "an administrator" : "a store or a scheduler"
    return `${PERMISSION_DENIED}${this.who} may not use ${what}: that is for ${needs}`
  }

  /** As `KeyRights.refusal`. */
  refusalOfKeys(
    api: ApiVersion,
    right: KeyRight,
    keys: ReadonlyArray<Uint8Array> = [],
    ranges: ReadonlyArray<KeyRange> = []
  ): string | undefined {
    return this.level === "any" ? this.keys.refusal(this.who, api, right, keys, ranges) : undefined
  }

  /** As `KeyRights.writableIn`. */
  writableIn(api: ApiVersion, range: KeyRange): ((key: Uint8Array) => boolean) | undefined {
    return this.keys.writableIn(api, range)
  }

  /** As `KeyRights.ownExpiries`. */
  ownExpiries(
    api: ApiVersion,
    right: KeyRight,
    ranges: ReadonlyArray<KeyRange>
  ): ((key: Uint8Array) => boolean) | undefined {
    return this.keys.ownExpiries(api, right, ranges)
  }
}

export const certificateText = (name: string): string => `the certificate of ${JSON.stringify(name)}`
