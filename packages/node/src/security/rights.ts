/** Loads the access rights of a process's clients from the files that its section [security] names. */
import { X509Certificate } from "node:crypto"
import { makeFileValue, readPem, readTokenKeys, type Tls } from "@reefkv/rpc"
import { type Notice, Notices, namesNotice } from "@reefkv/scheduler"
import { type AccessRules, Client, Clients } from "@reefkv/server"
import { messageOf } from "@reefkv/wire"
import { Clock, Effect, type Scope } from "effect"
import type { CheckedTls } from "./checkedTls.ts"
import { readRightsFile } from "./rightsFile.ts"
import { unusableFile } from "./securityNotices.ts"

/** The minimum interval between two checks whether the files have changed. */
const LOOK_AGAIN_MS = 1_000

/** The maximum number of own common names, the current one and earlier ones, that count as servers. */
const OWN_NAMES_MAX = 16

type OwnTls = Tls & Partial<Pick<CheckedTls, "addRule">>

export interface RightsOptions {
  /** The certificates of this process. A client with the same common name is another process of the cluster. */
  readonly tls: OwnTls
  readonly allowedNames: AccessRules["allowedNames"]
  readonly rightsPath: string | undefined
  readonly tokenKeyPath: string | undefined
}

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

/** Returns the common names as `certificateNameOf` sees them. A peer accepts only a certificate with exactly one. */
const commonNamesOf = (certificate: X509Certificate): ReadonlyArray<string> =>
  [certificate.toLegacyObject().subject?.CN ?? []].flat()

const needsOneName = (certificate: X509Certificate): string | undefined =>
  commonNamesOf(certificate).length === 1 ? undefined : "it needs exactly one common name, by which peers identify it"

type Listed = ReadonlyMap<string, Client>

const isClient = (listed: Listed, name: string): boolean => (listed.get(name)?.level ?? "server") !== "server"

interface OwnNames {
  /** Adds this process's common names to the listed clients, as servers. Returns the same object until one changes. */
  readonly addTo: (listed: Listed) => Listed
  /** Tells the scheduler which names this process has, and which it takes for servers. */
  readonly notice: (rules: AccessRules) => Notice
}

/**
 * The names of earlier certificates stay servers, because open connections keep their certificates. A changed rights
 * file that lists such a name ends that.
 */
const makeOwnNames = (tls: OwnTls, warn: (text: string) => void): OwnNames => {
  let seen = tls.current()
  const nameNow = () => commonNamesOf(new X509Certificate(seen.cert ?? ""))[0]
  const first = nameNow()
  if (first === undefined)
    throw new Error("the certificate of this process has no common name, so other processes cannot identify it")
  let names = [first]
  let known: { readonly listed: Listed; readonly all: Listed } | undefined
  /** True if a change of the rights file has made the current name a client. It then ends with its certificate. */
  let isRetired = false
  const addTo = (listed: Listed) => {
    const now = tls.current()
    if (known !== undefined && known.listed !== listed) {
      const [name = first, ...earlier] = names
      isRetired = isClient(listed, name) && (isRetired || !isClient(known.listed, name))
      names = [name, ...earlier.filter((one) => !isClient(listed, one))]
    }
    if (now !== seen) {
      seen = now
      const name = nameNow()
      if (name !== undefined && name !== names[0]) {
        if (listed.get(name)?.level !== "server") {
          warn(
            `the certificate has the new common name ${JSON.stringify(name)}, which other servers refuse until they have it too: replace their certificates before you restart a process`
          )
        }
        names = [...new Set([name, ...names.slice(isRetired ? 1 : 0)])].slice(0, OWN_NAMES_MAX)
        isRetired = false
        known = undefined
      }
    }
    if (known?.listed !== listed) {
      const own = names.map((name) => [name, Client.ofCertificate(name, { server: true })] as const)
      known = { listed, all: new Map([...listed, ...own]) }
    }
    return known.all
  }
  const notice = ({ allowedNames, certificates }: AccessRules) => {
    const servers = [...(certificates ?? [])].flatMap(([name, { level }]) => (level === "server" ? [name] : []))
    return namesNotice(
      names,
      servers.filter((name) => allowedNames?.has(name) !== false)
    )
  }
  return { addTo, notice }
}

const makeWarn = Effect.map(
  Effect.context<never>(),
  (context) => (text: string) => Effect.runForkWith(context)(Effect.logWarning(text))
)

/**
 * Returns the access rules for a process without a rights file: only certificates with this process's common name count
 * as servers of the cluster.
 */
export const ownNameOnly = Effect.fnUntraced(function* (tls: OwnTls): Effect.fn.Return<Clients, string, Scope.Scope> {
  const warn = yield* makeWarn
  const own = yield* Effect.try({ try: () => makeOwnNames(tls, warn), catch: messageOf })
  tls.addRule?.(needsOneName)
  const unlisted: Listed = new Map()
  let rules: AccessRules = { allowedNames: undefined, certificates: own.addTo(unlisted), tokenKeys: undefined }
  let lookMs = performance.now()
  const current = (): AccessRules => {
    if (performance.now() - lookMs < LOOK_AGAIN_MS) return rules
    lookMs = performance.now()
    const certificates = own.addTo(unlisted)
    if (certificates !== rules.certificates) rules = { ...rules, certificates }
    return rules
  }
  yield* (yield* Notices).add(() => [own.notice(current())])
  // The clock is a constant, because only tokens need the time.
  return new Clients(current, () => 0)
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
  const warn = yield* makeWarn
  tls.addRule?.(needsOneName)
  tls.addRule?.((certificate) => {
    const [name = ""] = commonNamesOf(certificate)
    return name !== "" && allowedNames?.has(name) === false
      ? `security.cert-allowed-cn does not list its common name ${JSON.stringify(name)}`
      : undefined
  })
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
  const rights = yield* valueOf("rights of clients", rightsPath, (path) => readRightsFile(path, warn))
  const own =
    rightsPath === undefined ? undefined : yield* Effect.try({ try: () => makeOwnNames(tls, warn), catch: messageOf })
  const keys = yield* valueOf("keys of tokens", tokenKeyPath, (path) => {
    const found = tokenKeysIn(path)
    if (found?.length === 0) warn(noTokens.text)
    return found
  })
  const rulesNow = (): AccessRules => {
    const listed = rights.current()
    return { allowedNames, certificates: listed && own?.addTo(listed), tokenKeys: keys.current() }
  }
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
  // The holder of a client's certificate would become a server, even after the mistake is corrected.
  tls.addRule?.((certificate) => {
    const [name = ""] = commonNamesOf(certificate)
    return (known.certificates?.get(name)?.level ?? "server") === "server"
      ? undefined
      : `the rights file lists its common name ${JSON.stringify(name)} without \`server = true\``
  })
  const notices = (): ReadonlyArray<Notice> => {
    // Call `current` before collecting the files' problems, because it reloads the files that have changed.
    const ofTokens = current().tokenKeys?.length === 0 ? [noTokens] : []
    const ofFiles = [rights, keys].flatMap((file) => file.problems?.() ?? []).map(unusableFile)
    return [...ofFiles, ...ofTokens, ...(own === undefined ? [] : [own.notice(known)])]
  }
  return { clients: new Clients(current, nowMs), notices }
})
