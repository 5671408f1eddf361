/** The cluster's status and the schedulers' members in PD's HTTP API. */
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { Effect } from "effect"
import { CLUSTER_VERSION } from "../../contract/clusterVersion.ts"
import { json, text } from "../../port/HttpServer.ts"
import { get, type Route } from "../../port/Routes.ts"
import { memberJson } from "./regionJson.ts"

const v1 = "/pd/api/v1"

export const clusterRoutes = (scheduler: SchedulerServiceShape): ReadonlyArray<Route> => [
  /** The version of PD that the scheduler is compatible with. */
  get(`${v1}/version`, () => Effect.succeed(json({ version: `v${CLUSTER_VERSION}` }))),
  /** An empty answer. */
  get(`${v1}/ping`, () => Effect.succeed(text(""))),
  /** The cluster id, whether the cluster is bootstrapped, and counts of regions and operators. */
  get(`${v1}/status`, () =>
    Effect.map(scheduler.status, (status) =>
      json({
        version: `v${CLUSTER_VERSION}`,
        build_ts: "",
        git_hash: "",
        cluster_id: status.clusterId,
        is_bootstrapped: status.bootstrapped,
        scheduling_started: status.schedulingStarted,
        regions_known: status.regionsKnown,
        regions_reported: status.regionsReported,
        operators_running: status.operatorsRunning
      })
    )
  ),
  /** Whether the cluster is bootstrapped, and whether scheduling has started. */
  get(`${v1}/cluster/status`, () =>
    Effect.map(scheduler.status, (status) =>
      json({ is_initialized: status.schedulingStarted, is_bootstrapped: status.bootstrapped })
    )
  ),
  /** The members, each with its health. */
  get(`${v1}/health`, () =>
    Effect.map(scheduler.members, ({ members, silentIds = [] }) =>
      json(
        members.map((m) => ({
          name: m.name,
          member_id: m.memberId,
          client_urls: m.clientUrls,
          health: !silentIds.includes(m.memberId)
        }))
      )
    )
  ),
  /** The members and their leader. */
  get(`${v1}/members`, () =>
    Effect.map(scheduler.members, ({ members, leader, learnerIds = [] }) =>
      json({
        header: { cluster_id: scheduler.clusterId },
        members: members.map((m) => ({
          ...memberJson(m),
          ...(learnerIds.includes(m.memberId) && { is_learner: true })
        })),
        leader: memberJson(leader),
        etcd_leader: memberJson(leader)
      })
    )
  ),
  /** The leader of the schedulers. */
  get(`${v1}/leader`, () => Effect.map(scheduler.members, ({ leader }) => json(memberJson(leader))))
]
