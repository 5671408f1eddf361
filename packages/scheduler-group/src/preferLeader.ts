/** PD's leader priorities: the leader hands over to a voter with a higher one. Source: pd `pkg/member` CheckPriority. */
import type { ClusterId } from "@reefkv/wire"
import { Effect, Result } from "effect"
import type { GroupHealth } from "./GroupHealth.ts"
import { type GroupLinks, helloTimeoutMs } from "./GroupLinks.ts"
import type { GroupView } from "./GroupView.ts"

/** Each transfer ends a term, so one that fails is not repeated at once. */
export const preferIntervalMs = 5_000

/** The id of the member that should lead instead of this one. */
export const preferredLeader = Effect.fnUntraced(function* (
  view: GroupView,
  health: GroupHealth,
  links: GroupLinks,
  clusterId: ClusterId
) {
  const members = view.members()
  const own = members.find(({ id }) => id === view.self.id)?.leaderPriority ?? 0
  const better = members.filter(
    ({ id, isHealthy, isVoter, leaderPriority }) =>
      isVoter && isHealthy && leaderPriority > own && !health.avoids(id) && health.faultOf(id) === undefined
  )
  for (const { address, id } of better.sort((a, b) => b.leaderPriority - a.leaderPriority)) {
    // It may have handed the leadership over because it is stopping.
    const answer = yield* Effect.result(links.hello(address, { clusterId, sender: view.self }, helloTimeoutMs))
    if (Result.isSuccess(answer) && answer.success.receiver?.id === id && !answer.success.isRetired) return id
  }
  return undefined
})
