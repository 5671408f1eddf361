/**
 * Decides where a request to a member of the scheduler group is served: locally if the member is the leader, by
 * forwarding to the leader, or nowhere if there is no leader.
 */

import type { Binding } from "@reefkv/rpc"
import type { GroupMember, Member, SchedulerServiceShape, Term } from "@reefkv/scheduler"
import { Effect, type Fiber } from "effect"
import type { HttpHandler } from "../port/HttpServer.ts"

/** How long a request that can be forwarded waits for an election. */
export const LEADER_WAIT_MS = 3_000
export const LEADER_POLL_MS = 25
const ELECTION_POLL_MS = 10

/** The request handlers that a member creates for one term as leader. */
export interface Served {
  readonly tso: Pick<SchedulerServiceShape, "tsoUnsafe">
  readonly bindings: ReadonlyMap<string, Binding>
  readonly http: HttpHandler
}

export interface MemberPort {
  /** True if the leader asks a quorum before each answer. */
  readonly isLeaseOff?: boolean
  readonly member: GroupMember<Served>
  /** Runs an effect in the scope of the port. */
  readonly run: <A, E>(effect: Effect.Effect<A, E>) => Fiber.Fiber<A, E>
}

/**
 * Where a request is served: this member's term if it leads, the leader's address if the request is forwarded, or
 * undefined if neither is possible.
 */
export type Destination = Term<Served> | string | undefined

export const destinationOf = (member: GroupMember<Served>, mayForward: boolean): Effect.Effect<Destination> => {
  if (!mayForward) return member.confirmed
  const find: Effect.Effect<Destination> = Effect.flatMap(member.confirmed, (term) => {
    const leader = member.view.leader()
    if (term !== undefined) return Effect.succeed(term)
    return leader === undefined || leader.id === member.view.self.id
      ? Effect.andThen(Effect.sleep(LEADER_POLL_MS), find)
      : Effect.succeed(leader.address)
  })
  return Effect.timeoutOrElse(find, { duration: LEADER_WAIT_MS, orElse: () => Effect.undefined })
}

/** Waits until the member knows a leader. */
export const leaderOf = (member: GroupMember<Served>): Effect.Effect<Member> =>
  Effect.suspend(() => {
    const leader = member.view.leader()
    return leader === undefined
      ? Effect.andThen(Effect.sleep(ELECTION_POLL_MS), leaderOf(member))
      : Effect.succeed(leader)
  })

/**
 * Waits until the member at `address` is no longer known as the leader. This is used to abort forwarded calls, which
 * would hang on an unresponsive leader.
 */
export const untilReplaced = (member: GroupMember<Served>, address: string): Effect.Effect<void> =>
  Effect.flatMap(Effect.sleep(10 * LEADER_POLL_MS), () =>
    member.view.leader()?.address === address ? untilReplaced(member, address) : Effect.void
  )

export const noLeaderText = (member: GroupMember<Served>): string => {
  const waits = member.waitsFor()
  if (waits !== undefined) return `no leader: ${waits}`
  const silent = member.view.members().filter(({ isHealthy }) => !isHealthy)
  const names = silent.map(({ name }) => name).join(", ")
  return `no leader: a majority of the schedulers must run${silent.length === 0 ? "" : `; no answer from ${names}`}`
}
