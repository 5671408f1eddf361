/** Operators in PD's HTTP API. */
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { Effect, Result } from "effect"
import { json } from "../../port/HttpServer.ts"
import { del, get, idParam, jsonBody, post, type Route, refuse } from "../../port/Routes.ts"
import { operatorJson, operatorRequestOf, operatorStatusText, operatorText } from "./operatorJson.ts"

const v1 = "/pd/api/v1"

export const operatorRoutes = (scheduler: SchedulerServiceShape): ReadonlyArray<Route> => [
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
  )
]
