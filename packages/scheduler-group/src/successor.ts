/**
 * Chooses the member that gets the leadership when the leader resigns. A very slow leader transfers it sooner, without
 * this code: see core's handOver.ts.
 */
import type { GroupHealth } from "./GroupHealth.ts"
import type { GroupView } from "./GroupView.ts"
import { regionId } from "./records.ts"

/**
 * Chooses among the other voters that answer. It prefers a voter without a current or recent fault, and then the
 * longest log.
 */
export const successorOf = (view: GroupView, health: GroupHealth): number | undefined => {
  const fit = view.members().filter((one) => one.isVoter && one.isHealthy && one.id !== view.self.id)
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
