/** The rules for clients of a process, from the files that its section [security] names. */
import { X509Certificate } from "node:crypto"
import { makeFileValue, readPem, type Tls } from "@reefkv/grpc"
import { readTokenKeys } from "@reefkv/grpc/tokens"
import { type AccessRules, Client, Clients } from "@reefkv/server"
import { Clock, Effect } from "effect"
import { readRightsFile } from "./rightsFile.ts"

/** How often the files are compared with those of the last use, at most. */
const LOOK_AGAIN_MS = 1_000

export interface RightsOptions {
  /** The certificates of this process. A client with the same common name is another process of the cluster. */
  readonly tls: Tls
  readonly allowedNames: AccessRules["allowedNames"]
  readonly rightsPath: string | undefined
  readonly tokenKeyPath: string | undefined
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))

const tokenKeysIn = (path: string): AccessRules["tokenKeys"] => {
  const pem = readPem(path)
  try {
    return readTokenKeys(pem)
  } catch (error) {
    throw new Error(`${path}: ${messageOf(error)}`)
  }
}

const commonNameOf = ({ current }: Tls): string => {
  const name = /^CN=(.+)$/m.exec(new X509Certificate(current().cert ?? "").subject)?.[1]
  if (name === undefined)
    throw new Error("the certificate of this process has no common name, so others cannot know it")
  return name
}

const certificatesIn = (path: string, tls: Tls, warn: (text: string) => void): ReadonlyMap<string, Client> => {
  const own = commonNameOf(tls)
  return readRightsFile(path, warn).set(own, Client.ofCertificate(own, { server: true }))
}

/** Without a file of rights: only certificates with the common name of this process are servers. */
export const ownNameOnly = (tls: Tls): Effect.Effect<Clients, string> =>
  Effect.try({
    try: () => {
      const own = commonNameOf(tls)
      const certificates = new Map([[own, Client.ofCertificate(own, { server: true })]])
      const rules: AccessRules = { allowedNames: undefined, certificates, tokenKeys: undefined }
      // Only tokens need the time.
      return new Clients(
        () => rules,
        () => 0
      )
    },
    catch: messageOf
  })

/** Fails with a message for the operator if a file cannot be used now. */
export const makeClients = Effect.fnUntraced(function* ({
  allowedNames,
  rightsPath,
  tls,
  tokenKeyPath
}: RightsOptions): Effect.fn.Return<Clients, string> {
  const clock = yield* Clock.Clock
  const nowMs = () => clock.currentTimeMillisUnsafe()
  const context = yield* Effect.context<never>()
  const warn = (text: string) => Effect.runForkWith(context)(Effect.logWarning(text))
  const rules = yield* makeFileValue({
    paths: [rightsPath, tokenKeyPath].filter((path) => path !== undefined),
    load: (): AccessRules => ({
      allowedNames,
      certificates: rightsPath === undefined ? undefined : certificatesIn(rightsPath, tls, warn),
      tokenKeys: tokenKeyPath === undefined ? undefined : tokenKeysIn(tokenKeyPath)
    }),
    failed: messageOf,
    changed: "the rights of clients have changed",
    unusable: "the changed rights of clients cannot be used, the old ones stay"
  })
  let known = rules.current()
  let lookMs = nowMs()
  const current = (): AccessRules => {
    const now = nowMs()
    if (Math.abs(now - lookMs) < LOOK_AGAIN_MS) return known
    lookMs = now
    known = rules.current()
    return known
  }
  return new Clients(current, nowMs)
})
