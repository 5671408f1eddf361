/**
 * The dashboard's part of the scheduler's port: `/dashboard/api/…` serves the data (contract/dashboard.ts), and
 * `/dashboard/…` serves the page.
 *
 * This package imports neither a cluster client nor the dashboard app, so the process passes them in as `connectKeys`
 * and `files`.
 */
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { Clock, Effect, Result, Schema, type Scope } from "effect"
import type { Refusal } from "../contract/dashboard.ts"
import type { ProcessEvents } from "../events/ProcessEvent.ts"
import type { HttpHandler } from "../port/HttpServer.ts"
import { idParam, jsonBody, type Route, refuse, routesHandler } from "../port/Routes.ts"
import { ActionBody, carryOut } from "./actions.ts"
import { type BrowseFailure, type Collections, collectionRoutes, refusalOf } from "./collectionRoutes.ts"
import { compact, refusal } from "./compact.ts"
import { type DashboardFiles, makeFileHandler } from "./DashboardFiles.ts"
import { foreignRequest } from "./guard.ts"
import { type ConnectKeys, makeKeyAccess, OwnedKey } from "./KeyAccess.ts"
import { makeLiveFeed } from "./LiveFeed.ts"
import { makeQueueChanges } from "./queueChanges.ts"
import { regionDetail } from "./regionDetail.ts"
import { Traffic } from "./Traffic.ts"

const minutesMax = 60
const scanMax = 1_000
const alsoMax = 16

export interface DashboardOptions {
  /**
   * Connects a cluster client for the requests of dashboard users. Without it, keys cannot be read or written in the
   * dashboard.
   */
  readonly connectKeys?: ConnectKeys | undefined
  /** The files of the page. Without it, only the API is served. */
  readonly files?: (() => Promise<DashboardFiles>) | undefined
  /** Further host names under which browsers reach the page, as through a proxy. */
  readonly publicNames?: ReadonlyArray<string> | undefined
}

const isTransaction = Schema.optionalKey(Schema.Boolean)
const KeyBody = Schema.Union([
  Schema.Struct({ op: Schema.Literals(["get", "delete"]), key: Schema.String, isTransaction }),
  Schema.Struct({
    op: Schema.Literal("put"),
    key: Schema.String,
    value: Schema.String,
    also: Schema.optionalKey(
      Schema.Array(Schema.Struct({ key: Schema.String, value: Schema.String })).check(Schema.isMaxLength(alsoMax))
    ),
    isTransaction
  }),
  Schema.Struct({
    isTransaction,
    op: Schema.Literal("scan"),
    start: Schema.String,
    end: Schema.String,
    limit: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: scanMax }))
  })
])

interface Dashboard {
  readonly http: HttpHandler
  /** Lists the queues. Exposed so that the queue metrics can share the dashboard's cluster client. */
  readonly queues: NonNullable<Collections["queues"]>
  readonly expired: NonNullable<Collections["expired"]>
}

export const isDashboardPath = (path: string): boolean => path === "/dashboard" || path.startsWith("/dashboard/")

export const makeDashboard = Effect.fnUntraced(function* (options: {
  readonly scheduler: SchedulerServiceShape
  readonly events: ProcessEvents
  /** The scheduler's address, as `host:port`, for a client in this process. */
  readonly endpoint: () => string
  readonly dashboard: DashboardOptions
}): Effect.fn.Return<Dashboard, never, Scope.Scope> {
  const { dashboard, events, scheduler } = options
  const clock = yield* Clock.Clock
  const traffic = new Traffic(() => clock.currentTimeMillisUnsafe())
  const feed = yield* makeLiveFeed(scheduler, events, traffic)
  const stop = scheduler.observeRegions((region, replaced, hasSameLeader) =>
    traffic.onRegion(region, replaced, hasSameLeader)
  )
  yield* Effect.addFinalizer(() => Effect.sync(stop))

  const { connectKeys } = dashboard
  const keys = connectKeys && (yield* makeKeyAccess(scheduler, options.endpoint, connectKeys))

  const noClient = refuse(501, "this scheduler was started without a client for keys")

  const body = <S extends Schema.ConstraintDecoder<unknown, never>>(schema: S, value: unknown) => {
    const decoded = Schema.decodeUnknownResult(schema)(value)
    return Result.isSuccess(decoded) ? Effect.succeed(decoded.success) : refuse(400, decoded.failure.message)
  }
  const routes: ReadonlyArray<Route> = [
    /** The state of the cluster and then its changes, as server-sent events. With `once`, the response does not wait for further changes. */
    { method: "GET", path: "/dashboard/api/live", handler: feed.open },
    /** One region in detail. */
    {
      method: "GET",
      path: "/dashboard/api/region/:id",
      handler: (_request, { id }) =>
        Effect.flatMap(idParam("the region id", id), (regionId) =>
          Effect.map(regionDetail(scheduler, traffic, feed.events(), regionId), (detail) => compact(detail))
        )
    },
    /** The traffic by key and time during the last `minutes`. The parameter `of` is `writes` or `reads`. */
    {
      method: "GET",
      path: "/dashboard/api/heat",
      handler: ({ query }) => {
        const of = query.get("of") ?? "writes"
        const minutes = Number(query.get("minutes") ?? minutesMax)
        if (of !== "writes" && of !== "reads")
          return refuse(400, `of must be writes or reads, got ${JSON.stringify(of)}`)
        return minutes > 0 && minutes <= minutesMax
          ? Effect.sync(() => compact(traffic.heat(of, minutes)))
          : refuse(400, `minutes must be between 1 and ${minutesMax}, got ${JSON.stringify(query.get("minutes"))}`)
      }
    },
    /** Reads or writes keys. */
    {
      method: "POST",
      path: "/dashboard/api/keys",
      handler: (request) =>
        Effect.gen(function* () {
          const asked = yield* body(KeyBody, yield* jsonBody(request))
          if (keys === undefined) return yield* noClient
          const reply = yield* Effect.result(keys.run(asked))
          if (Result.isSuccess(reply)) return compact(reply.success)
          const { failure } = reply
          if (!(failure instanceof OwnedKey)) return yield* Effect.fail(refusalOf(failure))
          return compact({ error: failure.message, collection: failure.collection } satisfies Refusal, failure.status)
        })
    },
    /** Performs the action of a button in the dashboard. */
    {
      method: "POST",
      path: "/dashboard/api/actions",
      handler: (request) =>
        Effect.gen(function* () {
          const action = yield* body(ActionBody, yield* jsonBody(request))
          return compact({ text: yield* carryOut(scheduler, feed.events, action) })
        })
    }
  ]
  const collections: Effect.Effect<Collections, BrowseFailure> = keys?.collections ?? noClient
  const api = routesHandler(
    [...routes, ...collectionRoutes(collections), ...(yield* makeQueueChanges(collections))],
    refusal
  )
  const files = makeFileHandler(dashboard.files)
  const http: HttpHandler = (request) => {
    const foreign = foreignRequest(request)
    if (foreign !== undefined) return Effect.succeed(refusal(foreign, 403))
    return request.path.startsWith("/dashboard/api") ? api(request) : files(request)
  }
  return {
    http,
    queues: Effect.flatMap(collections, ({ queues }) => queues ?? Effect.succeed([])),
    expired: Effect.flatMap(collections, ({ expired }) => expired ?? Effect.succeed(0))
  }
})
