/** Settings in PD's HTTP API. */

import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { Effect, Result } from "effect"
import { withSettingNames } from "../../config/runtimeSettings.ts"
import { CLUSTER_VERSION } from "../../contract/clusterVersion.ts"
import { json } from "../../port/HttpServer.ts"
import { get, jsonBody, post, type Route, refuse } from "../../port/Routes.ts"
import { configChangeOf, configJson, configSection } from "./configJson.ts"

const v1 = "/pd/api/v1"

export const configRoutes = (scheduler: SchedulerServiceShape): ReadonlyArray<Route> => {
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
    post(`${v1}/config/replicate`, changeConfig)
  ]
}
