/** etcd's `/health` and `/version`, which probes and etcd's tools ask of PD's port. Source: etcd `server/etcdserver/api/etcdhttp`. */
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { Effect } from "effect"
import type { HttpResponse } from "../../port/HttpServer.ts"
import { schedulerReasons } from "../http/schedulerReasons.ts"
import { ETCD_VERSION, isEtcdFull } from "./maintenance.ts"

/** A JSON response without spaces, as etcd prints it, because scripts search for the exact text. */
const compact = (value: object, status = 200): HttpResponse => ({
  status,
  contentType: "application/json",
  body: JSON.stringify(value)
})

export const etcdVersion: HttpResponse = compact({
  etcdserver: ETCD_VERSION,
  etcdcluster: ETCD_VERSION.replace(/\d+$/, "0")
})

export const etcdHealth = (scheduler: SchedulerServiceShape, query: URLSearchParams): Effect.Effect<HttpResponse> =>
  Effect.map(schedulerReasons(scheduler), (reasons) => {
    const hasAlarm = isEtcdFull(scheduler) && !query.getAll("exclude").includes("NOSPACE")
    const reason = hasAlarm ? "ALARM NOSPACE" : reasons.join("; ")
    return compact({ health: String(reason === ""), reason }, reason === "" ? 200 : 503)
  })
