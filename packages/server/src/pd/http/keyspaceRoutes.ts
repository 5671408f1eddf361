/** Keyspaces in PD's HTTP API. */
import { idOfKeyspace, keyspaceStateName, type SchedulerServiceShape } from "@reefkv/scheduler"
import type { keyspacepb } from "@reefkv/wire"
import { Effect, Schema } from "effect"
import { json } from "../../port/HttpServer.ts"
import { decoded, get, jsonBody, post, put, type Route, refuse } from "../../port/Routes.ts"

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
  id: Schema.optional(Schema.Number),
  config: Schema.optional(Schema.Record(Schema.String, Schema.String))
})
const StateBody = Schema.Struct({ state: Schema.String })

export const keyspaceRoutes = ({ keyspaces }: SchedulerServiceShape): ReadonlyArray<Route> => [
  /** All keyspaces. */
  get("/pd/api/v2/keyspaces", () =>
    Effect.map(keyspaces.all, (all) => json({ keyspaces: all.map(keyspaceJson), next_page_token: "" }))
  ),
  /** Creates a keyspace from `name` and `config` of the body. With `id`, it gets the keys that are stored under that id. */
  post("/pd/api/v2/keyspaces", (request) =>
    Effect.gen(function* () {
      const body = yield* decoded(Schema.decodeUnknownResult(KeyspaceBody)(yield* jsonBody(request)))
      const config = new Map(Object.entries(body.config ?? {}))
      return json(keyspaceJson(yield* keyspaces.create(body.name, config, body.id)))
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
  )
]
