/** The requests that change the group. Only the leader serves them; other members fail with "not leader". */

import { grouppb } from "@reefkv/wire"
import { Effect } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { Leadership } from "./Leadership.ts"
import type { LocalMember } from "./LocalMember.ts"
import type { Membership } from "./Membership.ts"
import type { NodeRemoval } from "./removeNode.ts"
import { successorOf } from "./successor.ts"
import type { TermParts } from "./termScheduler.ts"

export interface LeaderRequests extends Pick<Membership, "invite" | "setLeaderPriority"> {
  join(request: grouppb.JoinRequest): Effect.Effect<grouppb.JoinResponse>
  /** Removes a member. The leader cannot remove itself. */
  remove(id: number): Effect.Effect<void, SchedulerError>
  /**
   * Transfers the leadership so that the leader can be removed. If the leader is the only voter, a learner is promoted
   * first.
   */
  readonly stepAside: Effect.Effect<void, SchedulerError>
  /** Returns the consequences of removing a node, or the progress of its removal. */
  nodeRemoval(address: string): Effect.Effect<NodeRemoval, SchedulerError>
  /** Begins to remove a node: its stores, and its membership in the scheduler group. The call is idempotent. */
  removeNode(address: string): Effect.Effect<NodeRemoval, SchedulerError>
  /**
   * Transfers the leadership to member `id`. Without an id, `successorOf` chooses a healthy voter with the longest log.
   */
  transferLeader(id?: number): Effect.Effect<void, SchedulerError>
}

/** Creates the handlers for these requests. `leadership` returns undefined until the replica runs. */
export const leaderRequests = (
  { clusterId, health, self, view }: LocalMember,
  leadership: () => Leadership<TermParts> | undefined
): LeaderRequests => {
  const refuse = (message: string) => Effect.fail(schedulerError("refused", message))
  const confirmed = Effect.suspend(() => leadership()?.confirmed ?? Effect.undefined)
  const asLeader = <B>(use: (term: TermParts, own: Leadership<TermParts>) => Effect.Effect<B, SchedulerError>) =>
    Effect.flatMap(confirmed, (term) => {
      const own = leadership()
      return term && own ? use(term, own) : Effect.fail(schedulerError("unavailable", "not leader"))
    })

  const admit = Effect.fnUntraced(function* (term: TermParts, request: grouppb.JoinRequest) {
    const { member, seats, storeId } = request
    if (request.clusterId !== clusterId() || member === undefined || member.id === 0) {
      return yield* refuse(`the request does not name a member for cluster ${clusterId()}`)
    }
    const nodes = yield* term.nodes
    const former = nodes.formerNodeOf(storeId)
    const hasNoSeat = former !== undefined || !(yield* term.membership.add(member, seats))
    return { hasNoSeat, removedStoreIds: nodes.removedStoreIds(former ?? member.address) }
  })

  const transferLeader = (wanted?: number) =>
    asLeader((_, own) => {
      const remain = (why: string) => refuse(`${self.name} remains the leader: ${why}`)
      const to = view.members().find((one) => one.id === (wanted ?? successorOf(view, health)))
      if (to === undefined) return remain("no other voter answers")
      if (to.id === self.id) return Effect.void
      if (!to.isVoter || !to.isHealthy) return remain(`${to.name} does not vote, or does not answer`)
      if (wanted !== undefined && health.avoids(to.id) && health.faultOf(to.id) !== undefined) {
        return remain(`${to.name} has a fault, which \`ctl status\` names`)
      }
      const late = () =>
        Effect.fail(schedulerError("unavailable", `${to.name} did not take over the leadership in time`))
      return own.resign(() => to.id).pipe(Effect.flatMap((hasMoved) => (hasMoved ? Effect.void : late())))
    })

  return {
    join: (request) =>
      Effect.match(
        asLeader((term) => admit(term, request)),
        {
          onSuccess: (answer) => grouppb.JoinResponse.create({ ...answer, members: [...view.members()] }),
          onFailure: ({ message, reason }) =>
            grouppb.JoinResponse.create({ refusal: message, isTemporary: reason === "unavailable" })
        }
      ),
    invite: (address) => asLeader(({ membership }) => membership.invite(address)),
    remove: (id) =>
      asLeader(({ membership }) =>
        id === self.id ? refuse(`${self.name} leads the group: transfer the leadership first`) : membership.remove(id)
      ),
    setLeaderPriority: (id, priority) => asLeader(({ membership }) => membership.setLeaderPriority(id, priority)),
    stepAside: asLeader(({ membership }) => Effect.andThen(membership.prepareHeir, transferLeader())),
    nodeRemoval: (address) => asLeader(({ removals }) => removals.describe(address)),
    removeNode: (address) => asLeader(({ removals }) => removals.begin(address)),
    transferLeader
  }
}
