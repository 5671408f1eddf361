/**
 * The status port of a store: status, configuration, metrics, regions and events over HTTP/1.1. It is read-only. The paths, and
 * the parts of /config that TiKV's test suites read, are the same as in TiKV.
 */
import type { PeerProgress } from "@reefkv/core"
import type { ListenError } from "@reefkv/rpc"
import { compareBytes, fromHex, messageOf } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import { refusalOfCall } from "../../access/guardBindings.ts"
import { PortAccess } from "../../access/PortAccess.ts"
import { eventsRoute } from "../../events/eventsRoute.ts"
import { PROMETHEUS_TYPE, prometheusText } from "../../monitoring/prometheus.ts"
import { readiness } from "../../monitoring/readiness.ts"
import { guardHttp } from "../../port/guardHttp.ts"
import { type HttpHandler, type HttpRequest, type HttpResponse, json, makeHttpServer } from "../../port/HttpServer.ts"
import { listen, type OnePort } from "../../port/OnePort.ts"
import { HttpRefusal, idParam, type Route, refuse } from "../../port/Routes.ts"
import { regionLocks } from "./regionLocks.ts"
import { replicaJson } from "./replicaJson.ts"
import type { StatusSource } from "./StatusSource.ts"
import { storeMetrics } from "./storeMetrics.ts"
import { storeReadiness } from "./storeReasons.ts"

/** The default number of entries in a response of /region/:id/log. */
const LOG_ENTRIES = 20
/**
 * The most regions in one response of /regions. A client gets the next page by passing its lowest start key as
 * `from=<hex>`.
 */
const REGIONS_MAX = 10_240

export const makeStatusServer = Effect.fnUntraced(function* (
  address: { readonly host: string; readonly port: number },
  handler: HttpHandler,
  advertisedHost: string = address.host
): Effect.fn.Return<OnePort, ListenError, Scope.Scope> {
  const access = yield* PortAccess
  const http = yield* makeHttpServer(guardHttp(access, handler), {
    refusalOf: refusalOfCall(access),
    hostNames: [address.host, advertisedHost]
  })
  return yield* listen({
    ...address,
    onHttp: http.accept,
    onGrpc: (socket) => socket.end()
  })
})

export const statusRoutes = (source: StatusSource): ReadonlyArray<Route> => {
  const get = (path: string, answer: () => HttpResponse): Route => ({
    method: "GET",
    path,
    handler: () => Effect.sync(answer)
  })
  return [
    /** The store's ids, engine, and region and leader counts. The status is 503 if the store does not serve. */
    get("/status", () => json(statusJson(source), source.serving() ? 200 : 503)),
    /** Status 200 if the store can serve, otherwise 503 with the reasons. The `code` is `disk-full` if that is the only reason. */
    get("/ready", () => storeReadiness(source)),
    /** The metrics, for Prometheus. */
    get("/metrics", () => ({ status: 200, contentType: PROMETHEUS_TYPE, body: prometheusText(storeMetrics(source)) })),
    /** The settings of the store. */
    get("/config", () => json(configJson(source))),
    /** One page of this store's regions. `from` is the lowest start key, in hex. */
    {
      method: "GET",
      path: "/regions",
      handler: ({ query }) =>
        Effect.suspend(() => {
          const digits = query.get("from") ?? ""
          if (!/^(?:[0-9a-f]{2})*$/i.test(digits)) return refuse(400, `from must be hex, got ${JSON.stringify(digits)}`)
          const regions = source.router.regions()
          const from = fromHex(digits)
          const page =
            from.length === 0 ? regions : regions.filter(({ region }) => compareBytes(region.startKey, from) >= 0)
          return Effect.succeed(json({ count: regions.length, regions: page.slice(0, REGIONS_MAX).map(replicaJson) }))
        })
    },
    /** The Raft state of this store's replica of a region. A leader also returns the progress of all replicas. */
    {
      method: "GET",
      path: "/region/:id",
      handler: (_request, params) =>
        Effect.flatMap(idParam("the region id", params["id"]), (id) => {
          const region = source.router.region(id)
          return region === undefined
            ? refuse(404, `region ${id} has no peer on this store`)
            : Effect.succeed(json({ ...replicaJson(region), progress: source.router.progress(id).map(progressJson) }))
        })
    },
    /** The newest `limit` entries of a region's Raft log, or the entries that start at the index `from`. */
    {
      method: "GET",
      path: "/region/:id/log",
      handler: (request, params) => regionLog(source, request, params["id"])
    },
    /** The locks of transactions in a region. */
    {
      method: "GET",
      path: "/region/:id/locks",
      handler: (_request, params) =>
        Effect.flatMap(idParam("the region id", params["id"]), (id) => {
          const status = source.router.region(id)
          if (status === undefined) return refuse(404, `region ${id} has no peer on this store`)
          const { apiVersion, storage } = source
          return Effect.map(regionLocks({ storage, apiVersion, status, nowMs: source.nowMs() }), (locks) => json(locks))
        })
    },
    eventsRoute(source.events)
  ]
}

/**
 * Responds with the newest `limit` entries of the region's log, or with `limit` entries that start at the index `from`.
 */
const regionLog = Effect.fnUntraced(function* (source: StatusSource, { query }: HttpRequest, id: string | undefined) {
  const regionId = yield* idParam("the region id", id)
  const number = (name: string) =>
    query.has(name) ? idParam(name, query.get(name) ?? "") : Effect.succeed<number | undefined>(undefined)
  const range = { from: yield* number("from"), limit: (yield* number("limit")) ?? LOG_ENTRIES }
  const entries = yield* Effect.try({
    try: () => source.router.log(regionId, range),
    catch: (error) => new HttpRefusal(500, messageOf(error))
  })
  return entries === undefined ? yield* refuse(404, `region ${regionId} has no peer on this store`) : json(entries)
})

const statusJson = (source: StatusSource) => {
  const regions = source.router.regions()
  return {
    version: source.version,
    cluster_id: source.clusterId,
    store_id: source.storeId,
    address: source.address,
    start_time: source.startSeconds,
    serving: source.serving(),
    engine: source.engine.kind,
    region_count: regions.length,
    leader_count: regions.filter(({ peerId, leaderPeerId }) => peerId === leaderPeerId).length
  }
}

/** The test suites of client-go and client-java read `storage.api-version` and `storage.enable-ttl`. */
const configJson = (source: StatusSource) => ({
  server: { addr: source.address },
  storage: {
    engine: source.engine.kind,
    "api-version": source.apiVersion === "V2" ? 2 : 1,
    "enable-ttl": source.apiVersion !== "V1",
    ...(source.apiVersion === "DUAL" && { dual: true })
  },
  raftstore: Object.fromEntries(Object.entries(source.config).map(([name, value]) => [kebab(name), value]))
})

const kebab = (name: string): string => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)

const progressJson = ({ matchIndex, nextIndex, peerId, state, storeId }: PeerProgress) => ({
  peer_id: peerId,
  store_id: storeId,
  match_index: matchIndex,
  next_index: nextIndex,
  state
})

/** Holds the status port of a store that cannot start yet, and answers that it is not ready. */
export const serveUnready = (
  address: { readonly host: string; readonly port: number },
  advertisedHost: string,
  reason: () => string
): Effect.Effect<void, ListenError, Scope.Scope> =>
  Effect.asVoid(makeStatusServer(address, () => Effect.sync(() => readiness([reason()])), advertisedHost))
