/** Balancers in PD's HTTP API, which calls them schedulers. */
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { Effect, Schema } from "effect"
import { json } from "../../port/HttpServer.ts"
import { decoded, del, get, jsonBody, post, type Route } from "../../port/Routes.ts"

const v1 = "/pd/api/v1"

const SchedulerBody = Schema.Struct({ name: Schema.String, store_id: Schema.optional(Schema.Int) })

/** Removes the suffix `-scheduler`, which pd-ctl's names have and ours do not. */
const schedulerName = (name: string): string => name.replace(/-scheduler$/, "")

export const balancerRoutes = (scheduler: SchedulerServiceShape): ReadonlyArray<Route> => [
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
  )
]
