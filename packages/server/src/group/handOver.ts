/**
 * The first step of stopping a node: transfers the leadership of the scheduler group, and waits until the successor
 * serves. The node's region leaders are transferred only afterwards. New region leaders need a timestamp from the
 * scheduler, so a transaction that ran into both transfers would wait for one after the other.
 */
import type { GroupMember } from "@reefkv/scheduler"
import { pdpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { leaderOf, type Served } from "./Dispatch.ts"
import type { Peers } from "./Peers.ts"

const SUCCESSOR_WAIT_MS = 1_000
/**
 * The time that clients and stores get to find the new leader. The new leader's code has not warmed up yet, so its
 * first responses are slow.
 */
const FOLLOW_MS = 500

export const handOver = Effect.fnUntraced(function* (
  member: GroupMember<Served>,
  peers: Peers,
  retire: Effect.Effect<void> = member.retire
) {
  const leads = () => member.view.leader()?.id === member.view.self.id
  const hasLed = leads()
  yield* retire
  if (!hasLed || leads()) return
  const successorServes = Effect.gen(function* () {
    const channel = yield* peers.channelTo((yield* leaderOf(member)).address)
    // The new leader answers this call only once it serves requests.
    yield* channel.unary(services.PD.methods.GetMembers, pdpb.GetMembersRequest.create())
  })
  // Ignore failures and timeouts: the successor may be stopping too, and this node must stop in any case.
  yield* successorServes.pipe(Effect.timeout(SUCCESSOR_WAIT_MS), Effect.andThen(Effect.sleep(FOLLOW_MS)), Effect.ignore)
})
