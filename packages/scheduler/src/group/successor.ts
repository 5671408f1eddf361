/**
 * Chooses the member that gets the leadership when the leader resigns. A very slow leader transfers it sooner, without
 * this code: see core's handOver.ts.
 */
import { Effect, Result } from "effect"
import type { GroupHealth } from "./GroupHealth.ts"
import type { GroupView, MemberStatus } from "./GroupView.ts"
import type { LocalMember } from "./LocalMember.ts"
import { regionId } from "./records.ts"

/** The time for which a stopping leader waits to learn whether another voter is stopping too. */
const stoppingAnswerMs = 100

const candidatesIn = (view: GroupView) =>
  view.members().filter((one) => one.isVoter && one.isHealthy && one.id !== view.self.id)

/**
 * Returns the ids of the other voters that say that they are stopping. Such a member would win the election, but not
 * serve. A follower asks no member, because it has no leadership to transfer.
 */
export const stoppingVoters = Effect.fnUntraced(function* ({ clusterId, links, self, view }: LocalMember) {
  if (view.leader()?.id !== self.id) return []
  const ids: Array<number> = []
  const ask = Effect.fnUntraced(function* ({ address, id }: MemberStatus) {
    const answer = yield* Effect.result(
      links.hello(address, { clusterId: clusterId(), sender: self }, stoppingAnswerMs)
    )
    if (Result.isSuccess(answer) && answer.success.isRetired) ids.push(id)
  })
  yield* Effect.forEach(candidatesIn(view), ask, { concurrency: "unbounded", discard: true })
  return ids
})

/**
 * Chooses among the other voters that answer. It prefers a voter without a current or recent fault, and then the
 * longest log.
 */
export const successorOf = (
  view: GroupView,
  health: GroupHealth,
  excludedIds: ReadonlyArray<number> = []
): number | undefined => {
  const fit = candidatesIn(view).filter(({ id }) => !excludedIds.includes(id))
  const rank = (id: number): number => (health.avoids(id) ? 2 : health.faultOf(id) === undefined ? 0 : 1)
  return view.router
    ?.progress(regionId)
    .filter(({ peerId }) => fit.some((one) => one.id === peerId))
    .sort((a, b) => rank(a.peerId) - rank(b.peerId) || b.matchIndex - a.matchIndex)[0]?.peerId
}

/**
 * Returns a faultless successor if this member currently has a fault, otherwise undefined. A past fault is no reason to
 * resign: each member remembers different past faults, so two members could pass the leadership back and forth.
 */
export const healthySuccessor = (view: GroupView, health: GroupHealth): number | undefined => {
  const { id } = view.self
  const successor = health.avoids(id) && health.faultOf(id) !== undefined ? successorOf(view, health) : undefined
  return successor !== undefined && health.faultOf(successor) === undefined ? successor : undefined
}
