/**
 * Guides client-rust to the next leader when a leader stops. That client asks any member for the leader, and then stays
 * with the named member if it answers GetMembers at all. For one second it does not reconnect, so all its retries fail
 * at once if that member does not lead. A failed reconnect is harmless: the client waits a second and tries again.
 * Source: `try_connect_leader` in its pd/cluster.rs, and `reconnect` in pd/retry.rs. Hence three rules:
 *
 * 1. A stopping leader serves until the last client that has connected may reconnect. New clients wait meanwhile.
 * 2. A follower asks the leader before it names it, because a follower learns of a transfer last.
 * 3. A leader that has handed over refuses GetMembers, because a follower of 0.12 still names it for a moment.
 */
import type { Call } from "@reefkv/rpc"
import type { GroupMember, Member } from "@reefkv/scheduler"
import { pdpb, services } from "@reefkv/wire"
import { Clock, Effect, Latch } from "effect"
import { FORWARDED_HEADER } from "../contract/forwarded.ts"
import { libraryOf } from "../store/tikv/clientKinds.ts"
import type { Served } from "./Dispatch.ts"
import { mayForward } from "./forwardCall.ts"
import type { Peers } from "./Peers.ts"

/** The second in which the client does not reconnect, plus the time that the reply takes to reach the client. */
const RECONNECT_PAUSE_MS = 1_100
/** How long a follower waits for the leader's answer. This covers `RECONNECT_PAUSE_MS` and a transfer. */
const LEADER_CHECK_MS = 2_000

type FindLeader = Effect.Effect<Member | undefined>

export interface RustClients {
  /** Returns the leader to name in the reply to GetMembers. `known` is the leader according to this member. */
  leaderFor(call: Call, known: FindLeader): FindLeader
  /** Run this before a stopping member transfers its leadership. It takes at most `RECONNECT_PAUSE_MS`. */
  readonly beforeTransfer: Effect.Effect<void>
  /** Run this after the transfer, even if the transfer has failed. It answers the clients that have waited. */
  readonly afterTransfer: Effect.Effect<void>
  /** True once this member has retired as the leader. */
  hasRetired(): boolean
}

export const makeRustClients = Effect.fnUntraced(function* (
  member: GroupMember<Served>,
  peers: Peers
): Effect.fn.Return<RustClients> {
  const { view } = member
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const retired = Latch.makeUnsafe(false)
  let state: "running" | "retiring" | "retired" = "running"
  let connectedMs = Number.NEGATIVE_INFINITY

  const askLeader = (leader: Member): FindLeader =>
    Effect.flatMap(peers.channelTo(leader.address), (channel) =>
      channel.unary(services.PD.methods.GetMembers, pdpb.GetMembersRequest.create(), {
        headers: { [FORWARDED_HEADER]: "1" },
        timeoutMs: LEADER_CHECK_MS
      })
    ).pipe(
      Effect.map((reply) => view.members().find(({ id }) => BigInt(id) === reply.leader?.memberId)),
      // The client may reach a leader that this member cannot reach.
      Effect.orElseSucceed(() => view.leader())
    )

  const leaderFor: RustClients["leaderFor"] = (call, known) => {
    const isRust = libraryOf(call) === "tonic"
    // A forwarded call is the question of a follower on behalf of such a client.
    if (!isRust && mayForward(call)) return known
    return Effect.flatMap(known, (leader): FindLeader => {
      if (state === "retiring") return Effect.andThen(retired.await, leaderFor(call, known))
      if (!isRust || leader === undefined) return Effect.succeed(leader)
      if (leader.id !== view.self.id) return state === "retired" ? Effect.undefined : askLeader(leader)
      connectedMs = nowMs()
      return Effect.succeed(leader)
    })
  }

  const beforeTransfer = Effect.suspend(() => {
    if (state !== "running" || view.leader()?.id !== view.self.id || view.members().length === 1) return Effect.void
    state = "retiring"
    const pauseMs = connectedMs + RECONNECT_PAUSE_MS - nowMs()
    return pauseMs > 0 ? Effect.sleep(pauseMs) : Effect.void
  })
  const afterTransfer = Effect.sync(() => {
    if (state !== "retiring") return
    state = "retired"
    retired.openUnsafe()
  })

  return { leaderFor, beforeTransfer, afterTransfer, hasRetired: () => state === "retired" }
})
