/** Stores in PD's HTTP API. */
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { json } from "../../port/HttpServer.ts"
import { del, get, idParam, post, type Route, refuse } from "../../port/Routes.ts"
import { storeJson } from "./regionJson.ts"
import { requireBootstrap } from "./requireBootstrap.ts"

const v1 = "/pd/api/v1"

export const storeRoutes = (scheduler: SchedulerServiceShape): ReadonlyArray<Route> => [
  /** The stores. `state` (0 up, 1 offline, 2 tombstone) can be repeated; the default is 0 and 1. */
  get(`${v1}/stores`, (request) =>
    Effect.gen(function* () {
      yield* requireBootstrap(scheduler)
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
      yield* requireBootstrap(scheduler)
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
      // A store that has not joined can be removed only by force, and only if regions have peers on it or with `unknown`.
      if (status === undefined && !force) return yield* refuse(404, `store ${id} not found`)
      yield* scheduler.removeStore(id, { force, acceptsUnknown: request.query.get("unknown") === "true" })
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
  )
]
