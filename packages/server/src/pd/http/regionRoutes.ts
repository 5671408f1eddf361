/** Regions in PD's HTTP API. */
import type { RegionStatus, SchedulerServiceShape } from "@reefkv/scheduler"
import { keyInRange } from "@reefkv/wire"
import { Effect } from "effect"
import { json } from "../../port/HttpServer.ts"
import { get, idParam, type Route, refuse } from "../../port/Routes.ts"
import { encodedValue, unescapedBytes } from "../../port/requestTarget.ts"
import { regionJson, regionsJson } from "./regionJson.ts"
import { requireBootstrap } from "./requireBootstrap.ts"

const v1 = "/pd/api/v1"

/** The default limit of `/regions/key`, as in PD. */
const REGIONS_DEFAULT_LIMIT = 16
const REGIONS_LIMIT_MAX = 10_240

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

export const regionRoutes = (scheduler: SchedulerServiceShape): ReadonlyArray<Route> => {
  const regionBy = (found: (region: RegionStatus) => boolean) =>
    Effect.gen(function* () {
      yield* requireBootstrap(scheduler)
      // PD returns null and not 404 for an unknown region.
      const region = (yield* scheduler.regions).find(found)
      return json(region === undefined ? null : regionJson(region))
    })
  const contains = (region: RegionStatus, key: Uint8Array) =>
    region.region !== undefined && keyInRange(key, region.region.startKey, region.region.endKey)

  return [
    /** All regions. */
    get(`${v1}/regions`, () =>
      Effect.andThen(
        requireBootstrap(scheduler),
        Effect.map(scheduler.regions, (all) => json(regionsJson(all)))
      )
    ),
    /** The number of regions. */
    get(`${v1}/regions/count`, () =>
      Effect.andThen(
        requireBootstrap(scheduler),
        Effect.map(scheduler.regions, (all) => json({ count: all.length }))
      )
    ),
    /** The regions that have a peer on a store. */
    get(`${v1}/regions/store/:id`, (_request, params) =>
      Effect.gen(function* () {
        const id = yield* idParam("store id", params.id)
        yield* requireBootstrap(scheduler)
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
        yield* requireBootstrap(scheduler)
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
    )
  ]
}
