/**
 * The PD port of one scheduler process: gRPC and HTTP/1.1 on one address.
 *
 * Closing the scope first stops the port, then ends HTTP connections, gives open gRPC calls `graceMs` to finish, and
 * interrupts the remaining handlers.
 */

import { type ListenError, makeGrpcServer, Security } from "@reefkv/grpc"
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import type { ClusterId } from "@reefkv/wire"
import { Clock, Effect, type Scope } from "effect"
import { guardBindings, refusalOfCall } from "./access/guardBindings.ts"
import { PortAccess } from "./access/PortAccess.ts"
import { type DashboardOptions, isDashboardPath, makeDashboard } from "./dashboard/Dashboard.ts"
import { isForeign } from "./dashboard/guard.ts"
import { eventsRoute } from "./events/eventsRoute.ts"
import { makeProcessEvents, type ProcessEvents } from "./events/ProcessEvent.ts"
import { pdRoutes } from "./pd/http/pdRoutes.ts"
import { PdCounts } from "./pd/PdCounts.ts"
import { makePdService } from "./pd/PdService.ts"
import { guardHttp } from "./port/guardHttp.ts"
import { json, makeHttpServer } from "./port/HttpServer.ts"
import { formatAddress, listen, type OnePort, parseAddress } from "./port/OnePort.ts"
import { routesHandler } from "./port/Routes.ts"

/** How long open calls may take when the server closes. */
export const PD_CLOSE_GRACE_MS = 1_000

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
}

export interface PdServer extends OnePort {
  readonly clusterId: ClusterId
  /** The address in the member list. */
  readonly advertiseAddress: string
  /** The same with `http://`, or `https://` if the port uses TLS. */
  readonly url: string
}

const WILDCARDS: ReadonlyArray<string> = ["0.0.0.0", "::", ""]

const reachable = (host: string, port: number): string =>
  WILDCARDS.includes(host) ? formatAddress("127.0.0.1", port) : formatAddress(host, port)

export const makePdServer = Effect.fnUntraced(function* (
  scheduler: SchedulerServiceShape,
  options: PdServerOptions,
  /** What the scheduler has reported; see `schedulerServer.ts`. */
  given?: ProcessEvents
): Effect.fn.Return<PdServer, ListenError, Scope.Scope> {
  const clock = yield* Clock.Clock
  const nowMs = () => clock.currentTimeMillisUnsafe()
  const counts = new PdCounts(() => Number(clock.monotonicTimeNanosUnsafe()) / 1e6)
  const service = yield* makePdService(scheduler, counts)
  const access = yield* PortAccess
  const { tls } = yield* Security
  const grpc = yield* makeGrpcServer({
    bindings: guardBindings(access, service.bindings),
    refusalOf: refusalOfCall(access),
    graceMs: PD_CLOSE_GRACE_MS
  })
  let onePort: OnePort | undefined
  const routes = pdRoutes({
    scheduler,
    portCounters: () => onePort?.counters,
    counts,
    startSeconds: Math.floor(nowMs() / 1_000)
  })
  const events = given ?? makeProcessEvents(nowMs)
  yield* Effect.acquireRelease(
    Effect.sync(() => events.listenToRare(({ event }) => counts.onEvent(event))),
    (stop) => Effect.sync(stop)
  )
  const pd = routesHandler([...routes, eventsRoute(events)])
  const dashboard = yield* makeDashboard({
    scheduler,
    events,
    hostNames: () => [options.host, parseAddress(options.advertiseAddress ?? "")?.host ?? ""],
    endpoint: () => {
      const local = reachable(options.host, onePort?.port ?? options.port)
      // A certificate may have only the name for clients.
      return tls === undefined ? local : options.advertiseAddress || local
    },
    dashboard: options.dashboard ?? {}
  })
  const http = yield* makeHttpServer(
    guardHttp(access, (request) => {
      if (isDashboardPath(request.path)) return dashboard(request)
      // PD's API accepts a body of any type, so a web page could send it a form.
      return request.method !== "GET" && isForeign(request)
        ? Effect.succeed(json("pages of other origins must not change the cluster", 403))
        : pd(request)
    }),
    { refusalOf: refusalOfCall(access) }
  )
  onePort = yield* listen({ host: options.host, port: options.port, onGrpc: grpc.accept, onHttp: http.accept })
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
