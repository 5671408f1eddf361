/**
 * The leader's reasons to resign by itself: another voter has a higher priority, the leader is losing its vote, or it
 * has a fault.
 */
import { metapb } from "@reefkv/wire"
import { Effect, Result } from "effect"
import { helloTimeoutMs, type Member } from "./GroupLinks.ts"
import type { Leadership } from "./Leadership.ts"
import type { LocalMember } from "./LocalMember.ts"
import { regionId } from "./records.ts"
import { healthySuccessor, successorOf } from "./successor.ts"

/**
 * The interval between attempts to transfer the leadership. It is long because each attempt ends a term, even if it
 * fails.
 */
export const preferIntervalMs = 5_000

/** Asks a voter whether it is stopping. It would then win the election, but not serve. */
const wouldServe = Effect.fnUntraced(function* ({ clusterId, links, self }: LocalMember, { address, id }: Member) {
  const answer = yield* Effect.result(links.hello(address, { clusterId: clusterId(), sender: self }, helloTimeoutMs))
  return Result.isSuccess(answer) && answer.success.receiver?.id === id && !answer.success.isRetired
})

/** Returns the id of a voter with a higher leader priority. Source: pd `pkg/member` CheckPriority. */
const preferredLeader = Effect.fnUntraced(function* (member: LocalMember) {
  const { health, self, view } = member
  const members = view.members()
  const own = members.find(({ id }) => id === self.id)?.leaderPriority ?? 0
  const better = members.filter(
    ({ id, isHealthy, isVoter, leaderPriority }) =>
      isVoter && isHealthy && leaderPriority > own && !health.avoids(id) && health.faultOf(id) === undefined
  )
  for (const one of better.sort((a, b) => b.leaderPriority - a.leaderPriority)) {
    if (yield* wouldServe(member, one)) return one.id
  }
  return undefined
})

/**
 * A member that a joint change demotes can win an election. It may not leave the joint configuration, because that
 * would demote the leader, so no member could join or be removed until another one leads.
 */
export const resignIfDemoted = Effect.fnUntraced(function* (member: LocalMember, leadership: Leadership<unknown>) {
  const { health, self, view } = member
  const own = leadership.presumed() && view.router?.region(regionId)?.region.peers.find(({ id }) => id === self.id)
  const to = own?.role === metapb.PeerRole.DemotingVoter ? view.member(successorOf(view, health) ?? 0) : undefined
  if (to !== undefined && (yield* wouldServe(member, to))) yield* leadership.resign(() => to.id)
})

export const followPriorities = Effect.fnUntraced(function* (member: LocalMember, leadership: Leadership<unknown>) {
  const better = leadership.presumed() && (yield* preferredLeader(member))
  if (better !== undefined) yield* leadership.resign(() => better)
})

export const resignIfFaulty = ({ health, self, view }: LocalMember, leadership: Leadership<unknown>) =>
  Effect.suspend(() => {
    const to = leadership.presumed() && healthySuccessor(view, health)
    if (to === undefined) return Effect.void
    const why = `scheduler ${self.name} is stepping down as leader because of a fault: ${health.faultOf(self.id)?.kind}`
    return Effect.all([Effect.logWarning(why), leadership.resign(() => to), Effect.sleep(preferIntervalMs)])
  })
