/** The scheduler's status, health checks and metrics. */
import type { Tls } from "@reefkv/rpc"
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { Effect } from "effect"
import { type Family, PROMETHEUS_TYPE, prometheusText } from "../../monitoring/prometheus.ts"
import { readiness } from "../../monitoring/readiness.ts"
import { json } from "../../port/HttpServer.ts"
import type { PortCounters } from "../../port/OnePort.ts"
import { get, type Route } from "../../port/Routes.ts"
import { etcdHealth, etcdVersion } from "../etcd/httpAnswers.ts"
import type { PdCounts } from "../PdCounts.ts"
import { clusterFacts, clusterStatusJson } from "./clusterStatus.ts"
import { pdMetrics } from "./metrics.ts"
import { schedulerReasons } from "./schedulerReasons.ts"

export interface MonitoringOptions {
  readonly scheduler: SchedulerServiceShape
  readonly portCounters: () => PortCounters | undefined
  readonly counts: PdCounts
  readonly startSeconds: number
  /** The metrics that are read from the stored data. */
  readonly storedMetrics: Effect.Effect<ReadonlyArray<Family>>
  readonly whyUnready?: () => string | undefined
  readonly tls?: Tls | undefined
}

export const monitoringRoutes = (options: MonitoringOptions): ReadonlyArray<Route> => {
  const { scheduler } = options

  return [
    /** What is wrong with the cluster and what to do, as in `ctl status`. */
    get("/status", () => Effect.map(clusterFacts(scheduler), (facts) => json(clusterStatusJson(facts)))),
    /** Status 200 if the scheduler can serve, otherwise 503 with the reasons. The `code` is `no-leader` if its group has none. */
    get("/ready", () =>
      Effect.map(schedulerReasons(scheduler), (reasons) => {
        const why = options.whyUnready?.()
        return readiness(why === undefined ? reasons : [why, ...reasons])
      })
    ),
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
        const body = prometheusText([...own, ...(yield* options.storedMetrics)])
        return { status: 200, contentType: PROMETHEUS_TYPE, body }
      })
    )
  ]
}
