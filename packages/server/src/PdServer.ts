/**
 * The PD port of one scheduler process: gRPC and HTTP/1.1 on one address.
 *
 * Closing the scope first stops the port, then ends HTTP connections, gives open gRPC calls `graceMs` to finish, and
 * interrupts the remaining handlers.
 */

import { type Binding, type ListenError, makeGrpcServer, Security } from "@reefkv/rpc"
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import type { ClusterId } from "@reefkv/wire"
import { Clock, Effect, type Scope } from "effect"
import { guardBindings, refusalOfCall } from "./access/guardBindings.ts"
import { PortAccess } from "./access/PortAccess.ts"
import { type DashboardOptions, isDashboardPath, makeDashboard } from "./dashboard/Dashboard.ts"
import { isForeign, proxyAdvice } from "./dashboard/guard.ts"
import { eventsRoute } from "./events/eventsRoute.ts"
import { makeProcessEvents, type ProcessEvents } from "./events/ProcessEvent.ts"
import { ClientGate } from "./pd/ClientGate.ts"
import { backupRoutes, type FlushBackup, type LeaderBackup } from "./pd/http/backupRoutes.ts"
import { makeExpiryMetrics } from "./pd/http/expiryMetrics.ts"
import { pdRoutes } from "./pd/http/pdRoutes.ts"
import { makeQueueMetrics } from "./pd/http/queueMetrics.ts"
import { PdCounts } from "./pd/PdCounts.ts"
import { makePdService } from "./pd/PdService.ts"
import { guardHttp } from "./port/guardHttp.ts"
import { type HttpHandler, type HttpRequest, type HttpResponse, json, makeHttpServer } from "./port/HttpServer.ts"
import { listen, type OnePort, parseAddress, reachable } from "./port/OnePort.ts"
import { routesHandler } from "./port/Routes.ts"

/** How long open calls may take when the server closes. */
const PD_CLOSE_GRACE_MS = 1_000
const PORT_POLL_MS = 20

export interface PdServerOptions {
  readonly host: string
  /** 0 lets the system choose. */
  readonly port: number
  /**
   * The address (`host:port`) for clients and stores; it is part of the member list, which clients use to connect.
   * Default: the bound address, with 127.0.0.1 instead of a wildcard host.
   */
  readonly advertiseAddress?: string | undefined
  /** The member name, for logs and member lists; must not be empty. */
  readonly name?: string | undefined
  readonly dashboard?: DashboardOptions | undefined
  /**
   * Starts the continuous backup, which runs until the scope closes: in a group, for one term of this leader. It must return at
   * once. `endpoint` is the address of this port, once it is open.
   */
  readonly startBackup?:
    | ((
        scheduler: SchedulerServiceShape,
        endpoint: Effect.Effect<string>
      ) => Effect.Effect<FlushBackup | LeaderBackup, never, Scope.Scope>)
    | undefined
}

export interface PdServer extends OnePort {
  readonly clusterId: ClusterId
  /** The address in the member list. */
  readonly advertiseAddress: string
  /** `advertiseAddress` prefixed with `http://`, or with `https://` if the port uses TLS. */
  readonly url: string
}

/** The gRPC and HTTP handlers of one scheduler. `openPdPort` adds the access checks. */
export interface PdHandlers {
  readonly bindings: ReadonlyArray<Binding>
  readonly http: HttpHandler
}

/** The host names under which browsers may use the port, besides those of the machine. */
const hostNamesOf = (options: PdServerOptions): ReadonlyArray<string> => [
  options.host,
  ...(options.dashboard?.publicNames ?? []),
  parseAddress(options.advertiseAddress ?? "")?.host ?? ""
]

export const foreignPageRefusal = (request: HttpRequest): HttpResponse | undefined =>
  // PD's API accepts a body of any type, so a web page could send it a form.
  request.method !== "GET" && isForeign(request)
    ? json(`cross-origin requests cannot change the cluster. ${proxyAdvice}`, 403)
    : undefined

/** Creates the counters of a process. They count the process's events until the scope closes. */
export const makePdCounts = Effect.fnUntraced(function* (events: ProcessEvents) {
  const clock = yield* Clock.Clock
  const counts = new PdCounts(() => Number(clock.monotonicTimeNanosUnsafe()) / 1e6)
  yield* Effect.acquireRelease(
    Effect.sync(() => events.listenToRare(({ event }) => counts.onEvent(event))),
    (stop) => Effect.sync(stop)
  )
  return counts
})

/**
 * Creates the gRPC and HTTP handlers of a scheduler. In a group, a scheduler lives for only one leader term, so
 * `process` holds the state that must last across terms.
 */
export const makePdHandlers = Effect.fnUntraced(function* (
  scheduler: SchedulerServiceShape,
  options: PdServerOptions,
  process: {
    readonly events: ProcessEvents
    readonly counts: PdCounts
    readonly startSeconds: number
    readonly port: () => OnePort | undefined
  }
): Effect.fn.Return<PdHandlers, never, Scope.Scope> {
  const { counts, events, port, startSeconds } = process
  const { tls } = yield* Security
  const { bindings } = yield* makePdService(scheduler, counts)
  const endpoint = () => {
    const local = reachable(options.host, port()?.port ?? options.port)
    // With TLS, prefer the advertised address, because it may be the only name in the certificate.
    return tls === undefined ? local : options.advertiseAddress || local
  }
  const whenOpen: Effect.Effect<string> = Effect.suspend(() =>
    port() === undefined ? Effect.delay(whenOpen, PORT_POLL_MS) : Effect.succeed(endpoint())
  )
  const started =
    (yield* options.startBackup?.(scheduler, whenOpen) ?? Effect.undefined) ??
    Effect.succeed("this scheduler runs no backup")
  const backup = "flush" in started ? started : { flush: started }
  const dashboard = yield* makeDashboard({
    scheduler,
    events,
    endpoint,
    dashboard: options.dashboard ?? {}
  })
  const scrapes = [yield* makeQueueMetrics(dashboard.queues), yield* makeExpiryMetrics(dashboard.expired)]
  const storedMetrics = Effect.map(Effect.all(scrapes, { concurrency: scrapes.length }), (all) => all.flat())
  const gate = yield* ClientGate
  const monitoring = { portCounters: () => port()?.counters, whyUnready: () => gate.whyUnready?.(), storedMetrics }
  const routes = pdRoutes({ scheduler, counts, startSeconds, tls, ...monitoring })
  const pd = routesHandler([...routes, ...backupRoutes(scheduler, backup), eventsRoute(events)])
  const http: HttpHandler = (request) => {
    if (isDashboardPath(request.path)) return dashboard.http(request)
    const refusal = foreignPageRefusal(request)
    return refusal === undefined ? pd(request) : Effect.succeed(refusal)
  }
  return { bindings, http }
})

/** Listens, and applies the access rules. */
export const openPdPort = Effect.fnUntraced(function* (
  handlers: PdHandlers,
  options: PdServerOptions
): Effect.fn.Return<OnePort, ListenError, Scope.Scope> {
  const { host, port } = options
  const access = yield* PortAccess
  const grpc = yield* makeGrpcServer({
    bindings: guardBindings(access, handlers.bindings),
    refusalOf: refusalOfCall(access),
    graceMs: PD_CLOSE_GRACE_MS
  })
  const http = yield* makeHttpServer(guardHttp(access, handlers.http), {
    refusalOf: refusalOfCall(access),
    hostNames: hostNamesOf(options)
  })
  return yield* listen({ host, port, onGrpc: grpc.accept, onHttp: http.accept })
})

export const makePdServer = Effect.fnUntraced(function* (
  scheduler: SchedulerServiceShape,
  options: PdServerOptions,
  /** The events that the scheduler has reported; see `schedulerServer.ts`. */
  given?: ProcessEvents
): Effect.fn.Return<PdServer, ListenError, Scope.Scope> {
  const clock = yield* Clock.Clock
  const nowMs = () => clock.currentTimeMillisUnsafe()
  const { tls } = yield* Security
  const events = given ?? makeProcessEvents(nowMs)
  let onePort: OnePort | undefined
  const handlers = yield* makePdHandlers(scheduler, options, {
    events,
    counts: yield* makePdCounts(events),
    startSeconds: Math.floor(nowMs() / 1_000),
    port: () => onePort
  })
  onePort = yield* openPdPort(handlers, options)
  const advertiseAddress = options.advertiseAddress || reachable(options.host, onePort.port)
  const url = `${tls === undefined ? "http" : "https"}://${advertiseAddress}`
  // Before this call the member has no URLs; clients treat that as "no leader" and retry.
  yield* scheduler.announce({
    name: options.name || `pd-${onePort.port}`,
    clientUrls: [url],
    peerUrls: [url]
  })
  return { ...onePort, clusterId: scheduler.clusterId, advertiseAddress, url }
})
