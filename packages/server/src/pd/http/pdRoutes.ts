/** The part of PD's HTTP API that people, pd-ctl, dashboards and tests use, in PD's formats. */

import { withSettingNames } from "@reefkv/config/internal"
import type { Tls } from "@reefkv/grpc"
import { idOfKeyspace, keyspaceStateName, type RegionStatus, type SchedulerServiceShape } from "@reefkv/scheduler"
import { keyInRange, type keyspacepb, metapb } from "@reefkv/wire"
import { Effect, Result, Schema } from "effect"
import { CLUSTER_VERSION } from "../../contract/clusterVersion.ts"
import { type Family, PROMETHEUS_TYPE, prometheusText } from "../../monitoring/prometheus.ts"
import { readiness } from "../../monitoring/readiness.ts"
import { json, text } from "../../port/HttpServer.ts"
import type { PortCounters } from "../../port/OnePort.ts"
import { idParam, jsonBody, type Route, refuse } from "../../port/Routes.ts"
import { encodedValue, unescapedBytes } from "../../port/requestTarget.ts"
import { etcdHealth, etcdVersion } from "../etcd/httpAnswers.ts"
import type { PdCounts } from "../PdCounts.ts"
import { clusterFacts, clusterStatusJson } from "./clusterStatus.ts"
import { configChangeOf, configJson, configSection } from "./configJson.ts"
import { labelRoutes } from "./labelRoutes.ts"
import { pdMetrics } from "./metrics.ts"
import { operatorJson, operatorRequestOf, operatorStatusText, operatorText } from "./operatorJson.ts"
import { memberJson, regionJson, regionsJson, storeJson } from "./regionJson.ts"
import { schedulerReasons } from "./schedulerReasons.ts"

export interface PdRoutesOptions {
  readonly scheduler: SchedulerServiceShape
  readonly portCounters: () => PortCounters | undefined
  readonly counts: PdCounts
  readonly startSeconds: number
  readonly queueMetrics: Effect.Effect<ReadonlyArray<Family>>
  readonly tls?: Tls | undefined
}

/** The default limit of `/regions/key`, as in PD. */
const REGIONS_DEFAULT_LIMIT = 16
const REGIONS_LIMIT_MAX = 10_240

/** The resolved timestamp of a store that does not exist, or leads no region. */
const UNKNOWN_TS = 2n ** 64n - 1n

const HEX = /^(?:[0-9a-fA-F]{2})*$/

/** A key in a URL: percent-encoded bytes, or hex with `format=hex`. As in PD, `+` is a space, in a path too. */
const keyOf = (encoded: string, query: URLSearchParams) => {
  const bytes = unescapedBytes(encoded)
  if (bytes === undefined) return refuse(400, `the key ${JSON.stringify(encoded)} has a % without two hex digits`)
  if (query.get("format") !== "hex") return Effect.succeed(bytes)
  const digits = Buffer.from(bytes).toString("latin1")
  return HEX.test(digits)
    ? Effect.succeed<Uint8Array>(Buffer.from(digits, "hex"))
    : refuse(400, `the key ${JSON.stringify(encoded)} is not hex`)
}

const keyspaceJson = (keyspace: keyspacepb.KeyspaceMeta) => ({
  id: idOfKeyspace(keyspace),
  name: keyspace.name,
  state: keyspaceStateName(keyspace.state),
  created_at: keyspace.createdAt,
  state_changed_at: keyspace.stateChangedAt,
  config: Object.fromEntries(keyspace.config)
})

const KeyspaceBody = Schema.Struct({
  name: Schema.String,
  config: Schema.optional(Schema.Record(Schema.String, Schema.String))
})
const StateBody = Schema.Struct({ state: Schema.String })
const SchedulerBody = Schema.Struct({ name: Schema.String, store_id: Schema.optional(Schema.Int) })
const decoded = <A>(result: Result.Result<A, { readonly message: string }>) =>
  Result.isSuccess(result) ? Effect.succeed(result.success) : refuse(400, result.failure.message)

/** Removes the suffix `-scheduler`, which pd-ctl's names have and ours do not. */
const schedulerName = (name: string): string => name.replace(/-scheduler$/, "")

export const pdRoutes = (options: PdRoutesOptions): ReadonlyArray<Route> => {
  const { scheduler } = options
  const { keyspaces } = scheduler
  const v1 = "/pd/api/v1"
  const get = (path: string, handler: Route["handler"]): Route => ({ method: "GET", path, handler })
  const post = (path: string, handler: Route["handler"]): Route => ({ method: "POST", path, handler })
  const put = (path: string, handler: Route["handler"]): Route => ({ method: "PUT", path, handler })
  const del = (path: string, handler: Route["handler"]): Route => ({ method: "DELETE", path, handler })

  const requireBootstrap = Effect.flatMap(scheduler.isBootstrapped, (bootstrapped) =>
    bootstrapped ? Effect.void : refuse(500, "TiKV cluster not bootstrapped, please start TiKV first")
  )
  const regionBy = (found: (region: RegionStatus) => boolean) =>
    Effect.gen(function* () {
      yield* requireBootstrap
      // PD returns null and not 404 for an unknown region.
      const region = (yield* scheduler.regions).find(found)
      return json(region === undefined ? null : regionJson(region))
    })
  const contains = (region: RegionStatus, key: Uint8Array) =>
    region.region !== undefined && keyInRange(key, region.region.startKey, region.region.endKey)
  const changeConfig: Route["handler"] = (request) =>
    Effect.gen(function* () {
      const change = configChangeOf(yield* jsonBody(request))
      if (Result.isFailure(change)) return yield* refuse(400, change.failure)
      yield* scheduler.updateConfig(change.success).pipe(
        Effect.catchIf(
          ({ reason }) => reason === "refused",
          ({ message }) => refuse(400, withSettingNames(message))
        )
      )
      return json("The config is updated.")
    })

  return [
    ...labelRoutes(scheduler),
    /** The version of PD that the scheduler is compatible with. */
    get(`${v1}/version`, () => Effect.succeed(json({ version: `v${CLUSTER_VERSION}` }))),
    /** An empty answer. */
    get(`${v1}/ping`, () => Effect.succeed(text(""))),
    /** The cluster id, whether the cluster is bootstrapped, and counts of regions and operators. */
    get(`${v1}/status`, () =>
      Effect.map(scheduler.status, (status) =>
        json({
          version: `v${CLUSTER_VERSION}`,
          build_ts: "",
          git_hash: "",
          cluster_id: status.clusterId,
          is_bootstrapped: status.bootstrapped,
          scheduling_started: status.schedulingStarted,
          regions_known: status.regionsKnown,
          regions_reported: status.regionsReported,
          operators_running: status.operatorsRunning
        })
      )
    ),
    /** Whether the cluster is bootstrapped, and whether scheduling has started. */
    get(`${v1}/cluster/status`, () =>
      Effect.map(scheduler.status, (status) =>
        json({ is_initialized: status.schedulingStarted, is_bootstrapped: status.bootstrapped })
      )
    ),
    /** The members, each with its health. */
    get(`${v1}/health`, () =>
      Effect.map(scheduler.members, ({ members, silentIds = [] }) =>
        json(
          members.map((m) => ({
            name: m.name,
            member_id: m.memberId,
            client_urls: m.clientUrls,
            health: !silentIds.includes(m.memberId)
          }))
        )
      )
    ),
    /** The members and their leader. */
    get(`${v1}/members`, () =>
      Effect.map(scheduler.members, ({ members, leader, learnerIds = [] }) =>
        json({
          header: { cluster_id: scheduler.clusterId },
          members: members.map((m) => ({
            ...memberJson(m),
            ...(learnerIds.includes(m.memberId) && { is_learner: true })
          })),
          leader: memberJson(leader),
          etcd_leader: memberJson(leader)
        })
      )
    ),
    /** The leader of the schedulers. */
    get(`${v1}/leader`, () => Effect.map(scheduler.members, ({ leader }) => json(memberJson(leader)))),

    /** The stores. `state` (0 up, 1 offline, 2 tombstone) can be repeated; the default is 0 and 1. */
    get(`${v1}/stores`, (request) =>
      Effect.gen(function* () {
        yield* requireBootstrap
        const asked = request.query.getAll("state").map(Number)
        if (asked.some(Number.isNaN)) return yield* refuse(400, "state must be 0 (Up), 1 (Offline) or 2 (Tombstone)")
        const states = asked.length > 0 ? asked : [metapb.StoreState.Up, metapb.StoreState.Offline]
        const stores = (yield* scheduler.stores).filter((status) => states.includes(status.store.state))
        return json({ count: stores.length, stores: stores.map(storeJson) })
      })
    ),
    /** One store. */
    get(`${v1}/store/:id`, (_request, params) =>
      Effect.gen(function* () {
        const id = yield* idParam("store id", params.id)
        yield* requireBootstrap
        const status = (yield* scheduler.stores).find(({ store }) => store.id === id)
        return status === undefined ? yield* refuse(404, `store ${id} not found`) : json(storeJson(status))
      })
    ),
    /** Begins to remove a store. With `force` the store becomes a tombstone at once. */
    del(`${v1}/store/:id`, (request, params) =>
      Effect.gen(function* () {
        const id = yield* idParam("store id", params.id)
        const status = (yield* scheduler.stores).find(({ store }) => store.id === id)
        if (status?.store.state === metapb.StoreState.Tombstone) {
          return yield* refuse(410, `store ${id} is already a tombstone`)
        }
        const force = request.query.has("force") && request.query.get("force") !== "false"
        // A store that has not joined can be removed only by force, and only if regions have peers on it.
        if (status === undefined && !force) return yield* refuse(404, `store ${id} not found`)
        yield* scheduler.removeStore(id, { force })
        return json(force ? "The store is set as Tombstone." : "The store is set as Offline.")
      })
    ),
    /** `state=Offline` begins to remove a store, and `state=Up` cancels that. */
    post(`${v1}/store/:id/state`, (request, params) =>
      Effect.gen(function* () {
        const id = yield* idParam("store id", params.id)
        const state = request.query.get("state")
        if (state === "Up") yield* scheduler.cancelRemoveStore(id)
        else if (state === "Offline") yield* scheduler.removeStore(id, { force: false })
        else return yield* refuse(400, `state must be Up or Offline, got ${JSON.stringify(state)}`)
        return json("The store's state is updated.")
      })
    ),

    /** All regions. */
    get(`${v1}/regions`, () =>
      Effect.andThen(
        requireBootstrap,
        Effect.map(scheduler.regions, (all) => json(regionsJson(all)))
      )
    ),
    /** The number of regions. */
    get(`${v1}/regions/count`, () =>
      Effect.andThen(
        requireBootstrap,
        Effect.map(scheduler.regions, (all) => json({ count: all.length }))
      )
    ),
    /** The regions that have a peer on a store. */
    get(`${v1}/regions/store/:id`, (_request, params) =>
      Effect.gen(function* () {
        const id = yield* idParam("store id", params.id)
        yield* requireBootstrap
        const onStore = (region: RegionStatus) => region.region?.peers.some((peer) => peer.storeId === id) ?? false
        return json(regionsJson((yield* scheduler.regions).filter(onStore)))
      })
    ),
    /**
     * At most `limit` regions from `key` to `end_key`. A `limit` below 1 means no limit. Keys are percent-encoded
     * bytes, or hex with `format=hex`.
     */
    get(`${v1}/regions/key`, (request) =>
      Effect.gen(function* () {
        yield* requireBootstrap
        const start = yield* keyOf(encodedValue(request.queryText, "key"), request.query)
        const limitText = request.query.get("limit") ?? ""
        const limit = limitText === "" ? REGIONS_DEFAULT_LIMIT : Number(limitText)
        if (!Number.isInteger(limit)) return yield* refuse(400, `bad limit ${JSON.stringify(limitText)}`)
        const end = yield* keyOf(encodedValue(request.queryText, "end_key"), request.query)
        const found = yield* scheduler.scanRegions(
          start,
          end,
          limit < 1 ? Number.MAX_SAFE_INTEGER : Math.min(limit, REGIONS_LIMIT_MAX)
        )
        const ids = new Set(found.map((region) => region.region?.id))
        const all = yield* scheduler.regions
        return json(regionsJson(all.filter((region) => ids.has(region.region?.id))))
      })
    ),
    /** One region, or null. */
    get(`${v1}/region/id/:id`, (_request, params) =>
      Effect.flatMap(idParam("region id", params.id), (id) => regionBy((region) => region.region?.id === id))
    ),
    /** The region that contains a key, or null. The key is percent-encoded bytes, or hex with `format=hex`. */
    get(`${v1}/region/key/:key`, ({ path, query }) =>
      Effect.flatMap(keyOf(path.slice(path.lastIndexOf("/") + 1), query), (key) =>
        regionBy((region) => contains(region, key))
      )
    ),

    /** The running operators as text. With the parameter `object`, they are JSON objects. */
    get(`${v1}/operators`, (request) =>
      Effect.map(scheduler.operators, (all) =>
        json(request.query.has("object") ? all.map(operatorJson) : all.map(operatorText))
      )
    ),
    /** Creates an operator. The body has the format that pd-ctl sends. */
    post(`${v1}/operators`, (request) =>
      Effect.gen(function* () {
        const asked = operatorRequestOf(yield* jsonBody(request))
        if (Result.isFailure(asked)) return yield* refuse(400, asked.failure)
        yield* scheduler.addOperator(asked.success)
        return json("The operator is created.")
      })
    ),
    // This route must come before the one with `:region`, which matches any word.
    /** Finished operators, newest last. */
    get(`${v1}/operators/records`, () => Effect.map(scheduler.operatorHistory, (all) => json(all.map(operatorJson)))),
    /** The operator of a region as text. With the parameter `object`, it is a JSON object. */
    get(`${v1}/operators/:region`, (request, params) =>
      Effect.gen(function* () {
        const operator = yield* scheduler.getOperator(yield* idParam("region id", params.region))
        return json(request.query.has("object") ? operatorJson(operator) : operatorStatusText(operator))
      })
    ),
    /** Cancels the operator of a region. */
    del(`${v1}/operators/:region`, (_request, params) =>
      Effect.gen(function* () {
        yield* scheduler.cancelOperator(yield* idParam("region id", params.region))
        return json("The pending operator is canceled.")
      })
    ),

    /** The names of the enabled balancers. With the parameter `object`, all balancers and why each is idle. */
    get(`${v1}/schedulers`, (request) =>
      Effect.map(scheduler.schedulers, (all) =>
        json(
          request.query.has("object")
            ? all.map(({ name, enabled, diagnostic }) => ({ name, enabled, diagnostic }))
            : all.filter(({ enabled }) => enabled).map(({ name }) => `${schedulerName(name)}-scheduler`)
        )
      )
    ),
    /** Enables the balancer that the body names in `name`. `evict-leader-scheduler` also needs a `store_id`. */
    post(`${v1}/schedulers`, (request) =>
      Effect.gen(function* () {
        const body = yield* decoded(Schema.decodeUnknownResult(SchedulerBody)(yield* jsonBody(request)))
        yield* scheduler.enableScheduler(schedulerName(body.name), body.store_id)
        return json("The scheduler is created.")
      })
    ),
    /** Disables a balancer. */
    del(`${v1}/schedulers/:name`, (_request, params) =>
      Effect.gen(function* () {
        // `evict-leader-scheduler-4` contains the store id.
        const [, name, store] = /^(.*?)(?:-(\d+))?$/.exec(params.name ?? "") ?? []
        yield* scheduler.disableScheduler(schedulerName(name ?? ""), store === undefined ? undefined : Number(store))
        return json("The scheduler is removed.")
      })
    ),

    /** All settings. */
    get(`${v1}/config`, () => Effect.map(scheduler.config, (config) => json(configJson(config, CLUSTER_VERSION)))),
    /** The settings of scheduling. */
    get(`${v1}/config/schedule`, () =>
      Effect.map(scheduler.config, (config) => json(configSection(config, "schedule")))
    ),
    /** The settings of replication. */
    get(`${v1}/config/replicate`, () =>
      Effect.map(scheduler.config, (config) => json(configSection(config, "replication")))
    ),
    /** Changes the settings in the body. The changes survive restarts. */
    post(`${v1}/config`, changeConfig),
    /** The same as `POST /pd/api/v1/config`. */
    post(`${v1}/config/schedule`, changeConfig),
    /** The same as `POST /pd/api/v1/config`. */
    post(`${v1}/config/replicate`, changeConfig),
    /**
     * The GC safe point and the service safe points. `mode` says what advances the safe point: the cluster
     * (`automatic`), a client (`program`), or nothing (`off`, or `kept` after an upgrade).
     */
    get(`${v1}/gc/safepoint`, () =>
      Effect.gen(function* () {
        const safePoint = yield* scheduler.gcSafePoint
        const services = yield* scheduler.serviceSafePoints
        const { heldBy, mode } = yield* scheduler.collection
        return json({
          gc_safe_point: Number(safePoint),
          mode,
          held_by: heldBy?.kind ?? null,
          service_gc_safe_points: services.map((service) => ({
            service_id: service.serviceId,
            expired_at: Number.isFinite(service.expiresUnixMs) ? Math.floor(service.expiresUnixMs / 1_000) : null,
            safe_point: Number(service.safePoint)
          }))
        })
      })
    ),
    /** Returns control of the GC safe point from a program to the cluster, until the program moves it again. */
    del(`${v1}/gc/program`, () => Effect.as(scheduler.forgetGcMover, json("No program is in charge."))),
    // After 0, or the largest number, clients ask the stores instead (GetStoreSafeTS).
    /** The lowest resolved timestamp of the cluster, or of the stores in `scope`. */
    get(`${v1}/min-resolved-ts`, (request) =>
      Effect.gen(function* () {
        const { cluster, stores } = yield* scheduler.resolvedTimestamps
        const answer = { is_real_time: true, min_resolved_ts: cluster, persist_interval: "1s" }
        const scope = request.query.get("scope")
        if (scope === null) return json({ ...answer, stores_min_resolved_ts: null })
        const ids =
          scope === "cluster"
            ? (yield* scheduler.stores).map(({ store }) => store.id)
            : yield* Effect.forEach(scope.split(","), (id) => idParam("store id", id))
        const ofStores = ids.map((id) => [id, stores.get(id) ?? UNKNOWN_TS] as const)
        let smallest = UNKNOWN_TS
        for (const [, ts] of ofStores) if (ts < smallest) smallest = ts
        return json({
          ...answer,
          min_resolved_ts: scope === "cluster" ? cluster : smallest,
          stores_min_resolved_ts: Object.fromEntries(ofStores)
        })
      })
    ),

    /** All keyspaces. */
    get("/pd/api/v2/keyspaces", () =>
      Effect.map(keyspaces.all, (all) => json({ keyspaces: all.map(keyspaceJson), next_page_token: "" }))
    ),
    /** Creates a keyspace from `name` and `config` of the body. */
    post("/pd/api/v2/keyspaces", (request) =>
      Effect.gen(function* () {
        const body = yield* decoded(Schema.decodeUnknownResult(KeyspaceBody)(yield* jsonBody(request)))
        return json(keyspaceJson(yield* keyspaces.create(body.name, new Map(Object.entries(body.config ?? {})))))
      })
    ),
    /** One keyspace. */
    get("/pd/api/v2/keyspaces/:name", (_request, params) =>
      Effect.map(keyspaces.byName(params.name ?? ""), (keyspace) => json(keyspaceJson(keyspace)))
    ),
    /** Sets the `state` of the body: ENABLED, DISABLED, ARCHIVED or TOMBSTONE. */
    put("/pd/api/v2/keyspaces/:name/state", (request, params) =>
      Effect.gen(function* () {
        const { state } = yield* decoded(Schema.decodeUnknownResult(StateBody)(yield* jsonBody(request)))
        const wanted = ["ENABLED", "DISABLED", "ARCHIVED", "TOMBSTONE"].indexOf(state.toUpperCase())
        if (wanted < 0) return yield* refuse(400, `unknown keyspace state ${JSON.stringify(state)}`)
        const keyspace = yield* keyspaces.byName(params.name ?? "")
        return json(keyspaceJson(yield* keyspaces.updateState(idOfKeyspace(keyspace), wanted)))
      })
    ),

    /** What is wrong with the cluster and what to do, as in `ctl status`. */
    get("/status", () => Effect.map(clusterFacts(scheduler), (facts) => json(clusterStatusJson(facts)))),
    /** Status 200 if the scheduler can serve, otherwise 503 with the reasons. The `code` is `no-leader` if its group has none. */
    get("/ready", () => Effect.map(schedulerReasons(scheduler), readiness)),
    /** etcd's health check. It fails if the scheduler is not ready, or if etcd is full (unless `exclude=NOSPACE`). */
    get("/health", ({ query }) => etcdHealth(scheduler, query)),
    /** The version of etcd that the scheduler is compatible with. */
    get("/version", () => Effect.succeed(etcdVersion)),
    /** The metrics, for Prometheus. */
    get("/metrics", () =>
      Effect.gen(function* () {
        const now = { ...(yield* clusterFacts(scheduler)), operators: yield* scheduler.operators }
        const { counts, startSeconds, tls } = options
        const own = pdMetrics({ ...now, counts, startSeconds, tls, port: options.portCounters() })
        const body = prometheusText([...own, ...(yield* options.queueMetrics)])
        return { status: 200, contentType: PROMETHEUS_TYPE, body }
      })
    )
  ]
}
