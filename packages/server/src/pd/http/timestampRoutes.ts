/** GC safe points and resolved timestamps in PD's HTTP API. */
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { Effect } from "effect"
import { json } from "../../port/HttpServer.ts"
import { del, get, idParam, type Route } from "../../port/Routes.ts"

const v1 = "/pd/api/v1"

/** The resolved timestamp of a store that does not exist, or leads no region. */
const UNKNOWN_TS = 2n ** 64n - 1n

export const timestampRoutes = (scheduler: SchedulerServiceShape): ReadonlyArray<Route> => [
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
  // If this route returns 0 or the largest 64-bit number, clients ask the stores instead (GetStoreSafeTS).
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
  )
]
