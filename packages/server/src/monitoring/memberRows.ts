/**
 * The scheduler processes as the status, the metrics and the dashboard show them. Also finds the risks that follow from
 * how processes are spread over machines.
 */
import {
  findReplicaCountRisks,
  findReplicaRisks,
  findSchedulerRisks,
  type SchedulerServiceShape,
  sharesMachines
} from "@reefkv/scheduler"
import { Effect } from "effect"
import type { MemberRow } from "../contract/dashboard.ts"

export const memberRows = (scheduler: SchedulerServiceShape): Effect.Effect<ReadonlyArray<MemberRow>> =>
  Effect.map(scheduler.members, ({ leader, learnerIds = [], members, silentIds = [] }) =>
    members.map(({ clientUrls, memberId, name }) => ({
      name,
      address: clientUrls[0]?.replace(/^\w+:\/\//, "") ?? "",
      role: memberId === leader.memberId ? "leader" : learnerIds.includes(memberId) ? "learner" : "follower",
      isSilent: silentIds.includes(memberId)
    }))
  )

/**
 * Returns the problems that the scheduler has found, followed by risks such as a single machine whose failure would
 * stop the cluster.
 */
export const problemsWithRisks = Effect.fnUntraced(function* (scheduler: SchedulerServiceShape) {
  const stores = (yield* scheduler.stores).map(({ store }) => store)
  const voters = (yield* memberRows(scheduler)).filter(({ role }) => role !== "learner").map(({ address }) => address)
  const regions = sharesMachines(stores) ? (yield* scheduler.regions).flatMap(({ region }) => region ?? []) : []
  return [
    ...(yield* scheduler.problems),
    ...findSchedulerRisks(voters, stores),
    ...findReplicaRisks(regions, stores),
    ...findReplicaCountRisks((yield* scheduler.config).maxReplicas, stores)
  ]
})
