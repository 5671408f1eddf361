/**
 * The first step of a node's stop. Its regions move only when the next leader of the schedulers serves: their new leaders need a
 * timestamp, and a transaction that met both moves would wait for the sum of them.
 */
import type { GroupMember } from "@reefkv/scheduler-group"
import { pdpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { leaderOf, type Served } from "./Dispatch.ts"
import type { Peers } from "./Peers.ts"

const SUCCESSOR_WAIT_MS = 1_000
/** For clients and stores to find the new leader. Its code is still cold, so its first answers are slow. */
const FOLLOW_MS = 500

export const handOver = Effect.fnUntraced(function* (member: GroupMember<Served>, peers: Peers) {
  const leads = () => member.view.leader()?.id === member.view.self.id
  const hasLed = leads()
  yield* member.retire
  if (!hasLed || leads()) return
  const successorServes = Effect.gen(function* () {
    const channel = yield* peers.channelTo((yield* leaderOf(member)).address)
    // A leader answers when its term is open.
    yield* channel.unary(services.PD.methods.GetMembers, pdpb.GetMembersRequest.create())
  })
  // The successor may be stopping too. The node stops in any case.
  yield* successorServes.pipe(Effect.timeout(SUCCESSOR_WAIT_MS), Effect.andThen(Effect.sleep(FOLLOW_MS)), Effect.ignore)
})
