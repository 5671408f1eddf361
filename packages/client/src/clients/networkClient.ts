/** The clients for a cluster on the network: finds the scheduler, loads the keyspace, and connects to the stores. */

import { makeTls, makeTokenSource, Security, tokenFlagNeedsTls, tokenOptionNeedsTls } from "@reefkv/rpc"
import { type ApiVersion, CallerId, RESTORE_CALLER_ID, shown, shownType } from "@reefkv/wire"
import { Clock, Effect, Scope } from "effect"
import { invalidArgument, KvError } from "../contract/KvError.ts"
import { guardedListener } from "../contract/listeners.ts"
import type { ServerKind } from "../contract/Servers.ts"
import { wrongTls } from "../contract/tlsOption.ts"
import { withOutages } from "../contract/tokenOutage.ts"
import { unsetOption } from "../contract/unsetOptions.ts"
import { type KeyForm, keyspaceForm } from "../keyForm/KeyForm.ts"
import { noV2 } from "../keyForm/refusals.ts"
import { searchedForm } from "../keyForm/searchedForm.ts"
import { makePdClient } from "../pd/makePdClient.ts"
import type { PdClient } from "../pd/PdClient.ts"
import { forServers } from "../pd/pdRecords.ts"
import { type ClientOptions, settingsOf } from "../routing/makeRouting.ts"
import { askApiVersion } from "../servers/askApiVersion.ts"
import { type AskedServers, askServers } from "../servers/askServers.ts"
import { makeStores } from "../store/Stores.ts"
import { monotonicMs } from "../time/monotonicMs.ts"
import type { TracingOptions } from "../tracing/CallTraces.ts"
import { makeCallTraces } from "../tracing/makeCallTraces.ts"
import { type Clients, makeClients } from "./makeClients.ts"
import { warnOfCertificates } from "./warnOfCertificates.ts"

/**
 * The TLS settings of a client. Each field is the path of a PEM file, or its content. Files are read again when they
 * change. `{}` is enough for a cluster whose certificate comes from an authority that the system trusts.
 */
export interface TlsOptions {
  /**
   * The certificate authority that signed the cluster's certificates. Default: the authorities that the system trusts.
   */
  readonly ca?: string
  /** The certificate of this client, for a cluster that requires one. Its private key goes in `key`. */
  readonly cert?: string
  readonly key?: string
}

export interface NetworkClientOptions extends Partial<ClientOptions> {
  /**
   * Scheduler (PD) addresses, as `host:port`. One member is enough, but further addresses help if that member is down.
   */
  readonly endpoints: string | ReadonlyArray<string>
  /**
   * How long to look for the scheduler at the start. Default 10,000, but not longer than half a second if all endpoints refuse
   * connections. Set it to wait for a cluster that is being started.
   */
  readonly connectTimeoutMs?: number
  /**
   * The cluster's API version: `V2`, or `V1`, which also covers V1 with TTL and dual. By default the client asks the
   * stores at its first call, and assumes `V1` for TiKV stores, which do not report it. With V2 the client uses one
   * keyspace, which is `DEFAULT` unless `keyspace` names another.
   */
  readonly apiVersion?: "V1" | "V2"
  readonly keyspace?: string
  /**
   * Enables garbage collection on TiKV, which deletes old versions only if a client asks for it. The client then does
   * so in the background, and keeps the versions of this many milliseconds, which must be 60,000 or more. Failures are
   * reported as process warnings. A ReefKV cluster collects garbage by itself.
   */
  readonly tikvHistoryMs?: number | undefined
  /**
   * The settings for a cluster with TLS. Endpoints that begin with `https://` use TLS without this option, which is
   * then only needed to supply certificates.
   */
  readonly tls?: TlsOptions
  /**
   * The access token, for a cluster that uses tokens. It is a token from `reefkv ctl token`, or a function that returns
   * a new token. The function is called at the start, and whenever the cluster no longer accepts the last token.
   */
  readonly token?: string | (() => string | Promise<string>)
  /** Called once a day during the last four weeks before a certificate in `tls` expires. Default: a process warning. */
  readonly onCertificateWarning?: (message: string) => void
  /**
   * The number of connections to each store, each with one stream. One connection is enough for one JavaScript thread.
   */
  readonly connectionsPerStore?: number
  /** The maximum number of requests that are batched into one message. */
  readonly batchMax?: number
  /**
   * Sends spans for a sample of the calls to an OpenTelemetry collector. Stores with `tracing.endpoint` add their own
   * spans.
   */
  readonly tracing?: TracingOptions
}

const CONNECT_TIMEOUT_MS = 10_000
const REFUSED_MS = 500
const CONNECTIONS_MAX = 64
const BATCH_MAX = 128
/**
 * The minimum of `tikvHistoryMs`. A shorter history would abort ordinary transactions of other clients, which set no GC
 * barriers.
 */
const HISTORY_MS_MIN = 60_000

/**
 * Connects to a cluster. If `keepsProcess` is false, the connections do not keep the process alive, and the caller must
 * do that during calls.
 */
export const makeNetworkClient = (
  options: NetworkClientOptions,
  keepsProcess = true
): Effect.Effect<Clients, KvError, Scope.Scope> =>
  unsetOption("connect", options, {
    keyspace: "leave it out to use the keyspace DEFAULT",
    token: "leave it out for a cluster without tokens"
  }) ?? inOwnScope(withSecurity(options, connect(options, keepsProcess)))

/**
 * Runs `opening` in a child scope. Connections are opened on first use, so in the caller's scope they would be closed
 * before any finalizer that was added earlier, such as the finalizer that waits for the second phases of commits.
 */
const inOwnScope = <A, E>(opening: Effect.Effect<A, E, Scope.Scope>): Effect.Effect<A, E, Scope.Scope> =>
  Effect.flatMap(Effect.flatMap(Effect.scope, Scope.fork), (own) => Scope.provide(opening, own))

/** Runs `work` so that the connections it opens use the certificates and the token from `options`. */
export const withSecurity = Effect.fnUntraced(function* <A, E, R>(
  options: Pick<NetworkClientOptions, "endpoints" | "tls" | "token" | "onCertificateWarning">,
  work: Effect.Effect<A, E, R>
): Effect.fn.Return<A, E | KvError, R | Scope.Scope> {
  const isHttps = String(options.endpoints).startsWith("https://")
  // A CLI command or a cluster process may already have provided its certificates.
  const provided = yield* Security
  const hasTls = options.tls !== undefined || provided.tls !== undefined || isHttps
  if (!hasTls && provided.token !== undefined) return yield* invalidArgument(tokenFlagNeedsTls)
  if (options.token !== undefined) {
    const { token: given, ...others } = options
    if (typeof given !== "string" && typeof given !== "function") {
      return yield* invalidArgument(`token must be a string, or a function that returns one, got ${shownType(given)}`)
    }
    if (!hasTls) return yield* invalidArgument(tokenOptionNeedsTls)
    const token = yield* Effect.mapError(
      makeTokenSource(given),
      ({ message }) => new KvError({ reason: "denied", message: `there is no token: ${message}` })
    )
    return yield* Effect.provideService(withSecurity(others, work), Security, {
      ...provided,
      token: withOutages(token)
    })
  }
  const files = options.tls ?? (isHttps && provided.tls === undefined ? {} : undefined)
  if (files === undefined) return yield* work
  const wrong = wrongTls(files)
  if (wrong !== undefined) return yield* invalidArgument(wrong)
  const tls = yield* Effect.mapError(makeTls(files), ({ message }) => invalidArgument(`tls: ${message}`))
  yield* warnOfCertificates(tls, guardedListener("onCertificateWarning", options.onCertificateWarning))
  return yield* Effect.provideService(work, Security, { ...provided, tls })
})

const connect = Effect.fnUntraced(function* (
  options: NetworkClientOptions,
  keepsProcess: boolean
): Effect.fn.Return<Clients, KvError, Scope.Scope> {
  const { batchMax = BATCH_MAX, connectionsPerStore = 1, connectTimeoutMs = CONNECT_TIMEOUT_MS } = options
  if (!(connectionsPerStore >= 1 && connectionsPerStore <= CONNECTIONS_MAX)) {
    return yield* invalidArgument(`connectionsPerStore must be between 1 and ${CONNECTIONS_MAX}`)
  }
  if (!(batchMax >= 1)) return yield* invalidArgument("batchMax must be at least 1")
  if (options.keyspace !== undefined && (options.apiVersion ?? "V2") !== "V2") {
    return yield* invalidArgument('a keyspace needs apiVersion "V2"')
  }
  const { tikvHistoryMs } = options
  if (tikvHistoryMs !== undefined && !isHistory(tikvHistoryMs)) {
    return yield* invalidArgument(
      `tikvHistoryMs must be an integer of at least ${HISTORY_MS_MIN}, got ${shown(tikvHistoryMs)}`
    )
  }
  // Validate the options first, so that a mistake is reported without waiting for the cluster.
  yield* settingsOf(options)
  const endpoints = endpointsOf(options.endpoints)
  if (endpoints === undefined) {
    return yield* invalidArgument(
      'endpoints must be an address like "127.0.0.1:2379", or an array of them, each as a string'
    )
  }
  const traces = options.tracing && (yield* makeCallTraces(options.tracing))
  const pd = yield* makePdClient({
    endpoints,
    timeoutMs: connectTimeoutMs,
    refusedMs: options.connectTimeoutMs ?? REFUSED_MS,
    keepsProcess
  }).pipe(inOwnScope)
  const servers = yield* askServers(pd, keepsProcess)
  const form = yield* keyForm(pd, servers, options, connectTimeoutMs, keepsProcess)
  if ((yield* CallerId) === RESTORE_CALLER_ID) Object.assign(form.context, { passesGate: true })
  // Refuses a TiKV without API V2, before any store gets a request. ReefKV's stores are already identified by then, so
  // the check costs them no extra request.
  const checkV2 = (deadlineMs: number) =>
    Effect.flatMap(servers.learn(deadlineMs), (kind) =>
      kind.name === "TiKV" && kind.isV2 === false ? Effect.fail(noV2()) : Effect.void
    )
  const allStores: PdClient["allStores"] = (deadlineMs) =>
    Effect.tap(servers.allStores(deadlineMs), () => (form.txnCodec.api === "V2" ? checkV2(deadlineMs) : Effect.void))
  const clients = yield* makeClients({
    pd: forServers(pd, servers),
    ...form,
    makeStores: (parts) =>
      inOwnScope(
        makeStores(
          { ...pd, servers, allStores },
          { ...parts, connectionsPerStore, batchMax, keepsProcess, answered: servers.answers }
        )
      ),
    options,
    tikvHistoryMs,
    renewToken: (yield* Security).token?.renew,
    traces
  })
  return clients
})

const isHistory = (ms: number): boolean =>
  ms === Number.POSITIVE_INFINITY || (Number.isSafeInteger(ms) && ms >= HISTORY_MS_MIN)

/**
 * Parses the option `endpoints`. Returns undefined unless it is a string or an array of strings, because untyped
 * programs can pass anything.
 */
export const endpointsOf = (endpoints: unknown): ReadonlyArray<string> | undefined => {
  const all: ReadonlyArray<unknown> = Array.isArray(endpoints) ? endpoints : [endpoints]
  if (!all.every((endpoint) => typeof endpoint === "string")) return undefined
  return all
    .flatMap((endpoint) => endpoint.split(","))
    .map((endpoint) => endpoint.trim())
    .filter((endpoint) => endpoint !== "")
}

const keyForm = Effect.fnUntraced(function* (
  pd: PdClient,
  servers: AskedServers,
  { apiVersion, keyspace }: NetworkClientOptions,
  timeoutMs: number,
  keepsProcess: boolean
): Effect.fn.Return<KeyForm, KvError> {
  if (apiVersion === "V2" || keyspace !== undefined) {
    return yield* keyspaceForm(pd, monotonicMs(yield* Clock.Clock) + timeoutMs, keyspace)
  }
  return yield* searchedForm(pd, keepsProcess, apiVersion === "V1", servers)
})

/**
 * Returns the API version that the stores report. For TiKV it returns "V2" or undefined. Fails with `unavailable` if no
 * store answers. It uses the certificates and the token from `Security`.
 */
export const readApiVersion = Effect.fnUntraced(function* (
  options: Pick<NetworkClientOptions, "endpoints">
): Effect.fn.Return<ApiVersion | undefined, KvError, Scope.Scope> {
  const endpoints = endpointsOf(options.endpoints) ?? []
  const pd = yield* makePdClient({
    endpoints,
    timeoutMs: CONNECT_TIMEOUT_MS,
    refusedMs: REFUSED_MS,
    keepsProcess: true
  })
  const deadlineMs = monotonicMs(yield* Clock.Clock) + CONNECT_TIMEOUT_MS
  let ofTikv: "V2" | undefined
  const onKind = (kind: ServerKind): void => {
    if (kind.name === "TiKV" && kind.isV2) ofTikv = "V2"
  }
  return (yield* askApiVersion({ pd, keepsProcess: true, deadlineMs, onKind, onWait: () => {} })) ?? ofTikv
}, Effect.scoped)
