/**
 * The leader's reasons to resign by itself: another voter has a higher priority, the leader is losing its vote, or it
 * has a fault.
 */
import { metapb } from "@reefkv/wire"
import { Effect, Result } from "effect"
import { helloTimeoutMs } from "./GroupLinks.ts"
import type { Leadership } from "./Leadership.ts"
import type { LocalMember } from "./LocalMember.ts"
import { regionId } from "./records.ts"
import { healthySuccessor, successorOf } from "./successor.ts"

/**
 * The interval between attempts to transfer the leadership. It is long because each attempt ends a term, even if it
 * fails.
 */
export const preferIntervalMs = 5_000

/** Returns the id of a voter with a higher leader priority. Source: pd `pkg/member` CheckPriority. */
const preferredLeader = Effect.fnUntraced(function* ({ clusterId, health, links, self, view }: LocalMember) {
  const members = view.members()
  const own = members.find(({ id }) => id === self.id)?.leaderPriority ?? 0
  const better = members.filter(
    ({ id, isHealthy, isVoter, leaderPriority }) =>
      isVoter && isHealthy && leaderPriority > own && !health.avoids(id) && health.faultOf(id) === undefined
  )
  for (const { address, id } of better.sort((a, b) => b.leaderPriority - a.leaderPriority)) {
    // Ask the voter whether it is stopping: it may have just transferred the leadership away for that reason.
    const answer = yield* Effect.result(links.hello(address, { clusterId: clusterId(), sender: self }, helloTimeoutMs))
    if (Result.isSuccess(answer) && answer.success.receiver?.id === id && !answer.success.isRetired) return id
  }
  return undefined
})

/**
 * A member that a joint change demotes can win an election. It may not leave the joint configuration, because that
 * would demote the leader, so no member could join or be removed until another one leads.
 */
export const resignIfDemoted = ({ health, self, view }: LocalMember, leadership: Leadership<unknown>) =>
  Effect.suspend(() => {
    const own = leadership.now() && view.router?.region(regionId)?.region.peers.find(({ id }) => id === self.id)
    const to = own?.role === metapb.PeerRole.DemotingVoter ? successorOf(view, health) : undefined
    return to === undefined ? Effect.void : leadership.resign(() => to)
  })

export const followPriorities = Effect.fnUntraced(function* (member: LocalMember, leadership: Leadership<unknown>) {
  const better = leadership.now() && (yield* preferredLeader(member))
  if (better !== undefined) yield* leadership.resign(() => better)
})

export const resignIfFaulty = ({ health, self, view }: LocalMember, leadership: Leadership<unknown>) =>
  Effect.suspend(() => {
    const to = leadership.now() && healthySuccessor(view, health)
    if (to === undefined) return Effect.void
    const why = `scheduler ${self.name} is stepping down as leader because of a fault: ${health.faultOf(self.id)?.kind}`
    return Effect.all([Effect.logWarning(why), leadership.resign(() => to), Effect.sleep(preferIntervalMs)])
  })
