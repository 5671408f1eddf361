/** Decides where a request to a member is served: in its own term, by the leader, or nowhere. */

import type { Binding } from "@reefkv/grpc"
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import type { GroupMember, Member, Term } from "@reefkv/scheduler-group"
import { Effect, type Fiber } from "effect"
import type { HttpHandler } from "../port/HttpServer.ts"

/** How long a request that can be forwarded waits for an election. */
export const LEADER_WAIT_MS = 3_000
export const LEADER_POLL_MS = 25
const ELECTION_POLL_MS = 10

/** The handlers of one term. */
export interface Served {
  readonly tso: Pick<SchedulerServiceShape, "tsoUnsafe">
  readonly bindings: ReadonlyMap<string, Binding>
  readonly http: HttpHandler
}

export interface MemberPort {
  readonly member: GroupMember<Served>
  /** Runs an effect in the scope of the port. */
  readonly run: <A, E>(effect: Effect.Effect<A, E>) => Fiber.Fiber<A, E>
}

/** This member's term, the address of the leader, or undefined. */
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

/** Waits until the member at `address` is not known as the leader any more. A silent leader does not end its calls. */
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
