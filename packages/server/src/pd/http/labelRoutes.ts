/** The labels of stores in PD's HTTP API. */
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { metapb } from "@reefkv/wire"
import { Effect, Schema } from "effect"
import { json } from "../../port/HttpServer.ts"
import { del, get, idParam, jsonBody, post, type Route, refuse } from "../../port/Routes.ts"
import { storeJson } from "./regionJson.ts"

const isLabels = Schema.is(Schema.Record(Schema.String, Schema.String))

export const labelRoutes = (scheduler: SchedulerServiceShape): ReadonlyArray<Route> => {
  const v1 = "/pd/api/v1"
  const members = Effect.map(scheduler.stores, (all) =>
    all.filter(({ store }) => store.state !== metapb.StoreState.Tombstone)
  )
  const set = (id: number, labels: ReadonlyArray<metapb.StoreLabel>, options: { readonly replace: boolean }) =>
    scheduler.setStoreLabels(id, labels, options).pipe(
      Effect.catchIf(
        ({ reason }) => reason === "refused",
        ({ message }) => refuse(400, message)
      )
    )

  return [
    /** The distinct labels of all stores. */
    get(`${v1}/labels`, () =>
      Effect.map(members, (all) => {
        const labels = all.flatMap(({ store }) => store.labels.map(({ key, value }) => ({ key, value })))
        return json([...new Map(labels.map((label) => [JSON.stringify(label).toLowerCase(), label])).values()])
      })
    ),
    /** The stores with the label `name`, and with its `value` if that is given. Case is ignored. */
    get(`${v1}/labels/stores`, ({ query }) =>
      Effect.map(members, (all) => {
        const fits = (asked: string | null, found: string) => !asked || asked.toLowerCase() === found.toLowerCase()
        const stores = all.filter(({ store }) =>
          store.labels.some(({ key, value }) => fits(query.get("name"), key) && fits(query.get("value"), value))
        )
        return json({ count: stores.length, stores: stores.map(storeJson) })
      })
    ),
    /** Sets the labels of the body, such as `{"zone": "a"}`; an empty value removes one. With `force` all others are removed. */
    post(`${v1}/store/:id/label`, (request, params) =>
      Effect.gen(function* () {
        const id = yield* idParam("store id", params.id)
        const body = yield* jsonBody(request)
        if (!isLabels(body)) return yield* refuse(400, 'expected a JSON object of texts, such as {"zone": "a"}')
        const labels = Object.entries(body).map(([key, value]) => ({ key, value }))
        yield* set(id, labels, { replace: request.query.has("force") && request.query.get("force") !== "false" })
        return json("The store's label is updated.")
      })
    ),
    /** Removes one label. The body is the label's key, as a JSON string. */
    del(`${v1}/store/:id/label`, (request, params) =>
      Effect.gen(function* () {
        const id = yield* idParam("store id", params.id)
        const key = yield* jsonBody(request)
        if (typeof key !== "string") return yield* refuse(400, 'expected the key as a JSON text, such as "zone"')
        yield* set(id, [{ key, value: "" }], { replace: false })
        return json(`The label ${key} is deleted for store ${id}.`)
      })
    )
  ]
}
