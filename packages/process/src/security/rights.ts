/** Loads the access rights of a process's clients from the files that its section [security] names. */
import { X509Certificate } from "node:crypto"
import { makeFileValue, readPem, type Tls } from "@reefkv/grpc"
import { readTokenKeys } from "@reefkv/grpc/tokens"
import type { Notice } from "@reefkv/scheduler/internal"
import { type AccessRules, Client, Clients } from "@reefkv/server"
import { Clock, Effect } from "effect"
import { readRightsFile } from "./rightsFile.ts"
import { unusableFile } from "./securityNotices.ts"

/** The minimum interval between two checks whether the files have changed. */
const LOOK_AGAIN_MS = 1_000

export interface RightsOptions {
  /** The certificates of this process. A client with the same common name is another process of the cluster. */
  readonly tls: Tls
  readonly allowedNames: AccessRules["allowedNames"]
  readonly rightsPath: string | undefined
  readonly tokenKeyPath: string | undefined
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))

/**
 * Reads the public keys that verify tokens. A file that is empty or has only comments yields no keys, because an
 * administrator empties it to revoke all tokens.
 */
const tokenKeysIn = (path: string): AccessRules["tokenKeys"] => {
  const pem = readPem(path)
  if (pem.replace(/^#.*$/gm, "").trim() === "") return []
  try {
    return readTokenKeys(pem)
  } catch (error) {
    throw new Error(`${path}: ${messageOf(error)}`)
  }
}

const commonNameOf = ({ current }: Tls): string => {
  const name = /^CN=(.+)$/m.exec(new X509Certificate(current().cert ?? "").subject)?.[1]
  if (name === undefined)
    throw new Error("the certificate of this process has no common name, so other processes cannot identify it")
  return name
}

const certificatesIn = (path: string, tls: Tls, warn: (text: string) => void): ReadonlyMap<string, Client> => {
  const own = commonNameOf(tls)
  return readRightsFile(path, warn).set(own, Client.ofCertificate(own, { server: true }))
}

/**
 * Returns the access rules for a process without a rights file: only certificates with this process's common name count
 * as servers of the cluster.
 */
export const ownNameOnly = (tls: Tls): Effect.Effect<Clients, string> =>
  Effect.try({
    try: () => {
      const own = commonNameOf(tls)
      const certificates = new Map([[own, Client.ofCertificate(own, { server: true })]])
      const rules: AccessRules = { allowedNames: undefined, certificates, tokenKeys: undefined }
      // The clock is a constant, because only tokens need the time.
      return new Clients(
        () => rules,
        () => 0
      )
    },
    catch: messageOf
  })

/**
 * Loads the access rules, and reloads them when their files change. Fails with a message for the administrator if a
 * file cannot be used at the start.
 */
export const makeClients = Effect.fnUntraced(function* ({
  allowedNames,
  rightsPath,
  tls,
  tokenKeyPath
}: RightsOptions): Effect.fn.Return<
  { readonly clients: Clients; readonly notices: () => ReadonlyArray<Notice> },
  string
> {
  const clock = yield* Clock.Clock
  const nowMs = () => clock.currentTimeMillisUnsafe()
  const context = yield* Effect.context<never>()
  const warn = (text: string) => Effect.runForkWith(context)(Effect.logWarning(text))
  const noTokens: Notice = {
    kind: "unusable-file",
    text: `${tokenKeyPath} is empty, so no token is accepted`,
    advice:
      "Write a public key into it; it is reloaded automatically. To do without tokens, remove security.token-key-path."
  }
  // Each file is loaded separately, so that a broken file does not block a revocation in the other file.
  const valueOf = <A>(what: string, path: string | undefined, load: (path: string) => A) =>
    makeFileValue({
      paths: path === undefined ? [] : [path],
      load: () => (path === undefined ? undefined : load(path)),
      failed: messageOf,
      changed: `the ${what} have changed`,
      unusable: `the changed ${what} cannot be used, so the previous ones remain in effect`
    })
  const rights = yield* valueOf("rights of clients", rightsPath, (path) => certificatesIn(path, tls, warn))
  const keys = yield* valueOf("keys of tokens", tokenKeyPath, (path) => {
    const found = tokenKeysIn(path)
    if (found?.length === 0) warn(noTokens.text)
    return found
  })
  const rulesNow = (): AccessRules => ({ allowedNames, certificates: rights.current(), tokenKeys: keys.current() })
  let known = rulesNow()
  let lookMs = nowMs()
  const current = (): AccessRules => {
    const now = nowMs()
    if (Math.abs(now - lookMs) < LOOK_AGAIN_MS) return known
    lookMs = now
    const next = rulesNow()
    if (next.certificates !== known.certificates || next.tokenKeys !== known.tokenKeys) known = next
    return known
  }
  const notices = (): ReadonlyArray<Notice> => {
    // Call `current` before collecting the files' problems, because it reloads the files that have changed.
    const ofTokens = current().tokenKeys?.length === 0 ? [noTokens] : []
    return [...[rights, keys].flatMap((file) => file.problems?.() ?? []).map(unusableFile), ...ofTokens]
  }
  return { clients: new Clients(current, nowMs), notices }
})
