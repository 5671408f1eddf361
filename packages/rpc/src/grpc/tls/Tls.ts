/**
 * The certificates of a process: its own certificate with the private key, and the certificates of the authorities that
 * it trusts.
 *
 * Before each new connection, the files are checked for changes and reloaded if necessary. So a renewed certificate
 * needs no restart; open connections keep the old certificate. TiKV does the same (`components/security`).
 */
import { createPrivateKey, X509Certificate } from "node:crypto"
import { createSecureContext, type SecureContext } from "node:tls"
import { Clock, Context, Data, Effect, References } from "effect"
import { type Bundle, readBundle } from "./bundle.ts"
import { type FileValue, makeFileValue } from "./FileValue.ts"
import { readPem } from "./readPem.ts"
import type { TokenSource } from "./TokenSource.ts"

/** The certificates and the key for TLS. Each field is either the path of a PEM file, or the PEM text itself. */
export interface TlsFiles {
  /** The authorities that sign the certificates of the other side. Default: the authorities that the system trusts. */
  readonly ca?: string | undefined
  /** The certificate of this side, followed by any intermediate certificates. */
  readonly cert?: string | undefined
  readonly key?: string | undefined
}

export interface Certificates {
  readonly ca: string | undefined
  readonly cert: string | undefined
  readonly key: string | undefined
  readonly context: SecureContext
}

/** The certificates cannot be used. The message names the file. */
export class TlsError extends Data.TaggedError("TlsError")<{ readonly message: string }> {}

export type Tls = FileValue<Certificates>

export interface Security {
  /** The certificates, or undefined if connections are not encrypted. */
  readonly tls: Tls | undefined
  /** The token that identifies this client, in addition to its certificate or instead of it. */
  readonly token?: TokenSource | undefined
}

/** The certificates and the token for all connections and ports that are opened where this reference is provided. */
export const Security = Context.Reference<Security>("@reefkv/rpc/Security", {
  defaultValue: () => ({ tls: undefined })
})

const isPem = (source: string): boolean => source.includes("-----BEGIN")

const read = (source: string): string => {
  if (isPem(source)) return source
  try {
    return readPem(source)
  } catch (error) {
    throw new TlsError({ message: (error as Error).message })
  }
}

const nameOf = (source: string): string => (isPem(source) ? "the given text" : source)

/** Runs `parse`, and replaces its error with a TlsError that names the file. */
const parsed = <A>(source: string, expected: string, parse: () => A): A => {
  try {
    return parse()
  } catch (error) {
    const why = /KEY_USAGE/.test(String(error))
      ? "has a certificate whose key usage lacks digitalSignature"
      : `has no ${expected} in PEM format`
    throw new TlsError({ message: `${nameOf(source)} ${why}` })
  }
}

interface Authorities {
  readonly ca: string
  /** The PEM blocks of `ca`. */
  readonly trusted: ReadonlyArray<string>
  /** The damaged blocks that the file already had when it last replaced all authorities. */
  readonly oldDamage: Bundle["damaged"]
  readonly problems: ReadonlyArray<string>
}

/**
 * Loads the intact certificates of a CA file. A newly damaged block may be an authority that is in use, so the
 * `previous` authorities then stay trusted too.
 */
const loadAuthorities = (source: string, previous: Authorities | undefined): Authorities => {
  const { damaged, intact } = readBundle(read(source))
  const isNewDamage =
    previous !== undefined && damaged.some(({ pem }) => !previous.oldDamage.some((old) => old.pem === pem))
  const trusted = [...new Set([...intact.map(({ pem }) => pem), ...(isNewDamage ? previous.trusted : [])])]
  const ca = trusted.join("")
  parsed(source, "certificate", () => [new X509Certificate(intact[0]?.pem ?? ""), createSecureContext({ ca })])
  const numbers = damaged.map(({ number }) => number).join(", ")
  const effect = isNewDamage ? "the previous CAs stay trusted, with the intact ones" : "only the intact CAs are trusted"
  return {
    ca,
    trusted,
    oldDamage: isNewDamage ? previous.oldDamage : damaged,
    problems: numbers === "" ? [] : [`certificate ${numbers} in ${nameOf(source)} is damaged or truncated: ${effect}`]
  }
}

const loadOwn = (files: TlsFiles, nowMs: number): Pick<Certificates, "cert" | "key"> => {
  if (files.cert === undefined || files.key === undefined) return { cert: undefined, key: undefined }
  const cert = read(files.cert)
  const key = read(files.key)
  const own = parsed(files.cert, "certificate", () => new X509Certificate(cert))
  const [certName, keyName] = [files.cert, files.key].map(nameOf)
  if (/^(-----BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: 4,ENCRYPTED)/m.test(key)) {
    throw new TlsError({ message: `the key in ${keyName} is encrypted: remove its passphrase with \`openssl pkey\`` })
  }
  const ownKey = parsed(files.key, "private key", () => createPrivateKey(key))
  const endsAt = new Date(own.validTo)
  if (endsAt.getTime() < nowMs) {
    throw new TlsError({ message: `the certificate in ${certName} expired at ${endsAt.toISOString()}` })
  }
  if (!own.checkPrivateKey(ownKey)) {
    throw new TlsError({ message: `the key in ${keyName} does not belong to the certificate in ${certName}` })
  }
  // Check the chain now. `createSecureContext` throws for a damaged intermediate certificate, and `current`, which
  // calls it later, must never throw.
  parsed(files.cert, "usable chain of certificates", () => createSecureContext({ cert, key }))
  return { cert, key }
}

export const certificatesOf = (pems: Omit<Certificates, "context">): Certificates => ({
  ...pems,
  context: createSecureContext({ ...pems, minVersion: "TLSv1.2" })
})

/**
 * Fails if the certificates cannot be used now. Later problems are logged, once for each change of the files. A caller
 * that decides itself whether to use changed certificates turns `logsChanges` off.
 */
export const makeTls = Effect.fnUntraced(function* (
  files: TlsFiles,
  { logsChanges = true }: { readonly logsChanges?: boolean } = {}
): Effect.fn.Return<Tls, TlsError> {
  if ((files.cert === undefined) !== (files.key === undefined)) {
    return yield* new TlsError({ message: "a certificate and its private key must be given together" })
  }
  const clock = yield* Clock.Clock
  const valueOf = <A>(sources: ReadonlyArray<string | undefined>, load: () => A) =>
    makeFileValue({
      paths: sources.flatMap((source = "") => (source === "" || isPem(source) ? [] : [source])),
      load,
      failed: (error): TlsError => (error instanceof TlsError ? error : new TlsError({ message: String(error) })),
      changed: logsChanges ? "the certificates have changed; new connections use the new ones" : undefined,
      unusable: "the changed certificates cannot be used, new connections use the old ones"
    })
  // Load the authorities and the own certificate separately, so that an authority can be removed even while the own
  // certificate is broken.
  const context = yield* Effect.context<never>()
  let loaded: Authorities | undefined
  const authorities = yield* valueOf([files.ca], () => {
    if (files.ca === undefined) return undefined
    loaded = loadAuthorities(files.ca, loaded)
    for (const text of loaded.problems) {
      Effect.runForkWith(context)(Effect.provideService(Effect.logError(text), References.LogToStderr, true))
    }
    return loaded.ca
  })
  const own = yield* valueOf([files.cert, files.key], () => loadOwn(files, clock.currentTimeMillisUnsafe()))
  let known: Certificates | undefined
  return {
    current: () => {
      const pems = { ca: authorities.current(), ...own.current() }
      if (known === undefined || known.ca !== pems.ca || known.cert !== pems.cert || known.key !== pems.key) {
        known = certificatesOf(pems)
      }
      return known
    },
    problems: () => [...(loaded?.problems ?? []), ...[authorities, own].flatMap((value) => value.problems?.() ?? [])]
  }
})
