/**
 * Lets a peer that was halted because of damaged rows take part in Raft again, if its region finds no leader without
 * it. Otherwise two such replicas would cost a region its quorum, although its third replica could rebuild both.
 *
 * Voting is safe at any time, because the peer's log and votes are sound, and applying an entry reads no rows. The peer
 * stays `damaged` until it is replaced. So it rejects all requests, sends no snapshot and reports no hash, and its rows
 * reach no client and no other replica. If it is elected, it transfers the leadership (command/handOver.ts).
 */
import { eraftpb } from "@reefkv/wire"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"

const { MsgAppend, MsgHeartbeat, MsgRequestPreVote, MsgRequestVote } = eraftpb.MessageType

/**
 * A halted peer votes again after its region has had no leader for this many election timeouts. An ordinary election
 * ends sooner, so a single damaged replica stays halted. Safety does not depend on this time.
 */
const leaderlessElectionTimeouts = 3

/** Called for each Raft message to a halted peer. */
export const voteIfLeaderless = (store: StoreState, peer: Peer, type: eraftpb.MessageType | undefined): void => {
  const { damage } = peer.life
  if (damage?.kind !== "halt unless needed") return
  if (type === MsgAppend || type === MsgHeartbeat) peer.leaderlessSinceTick = undefined
  if (type !== MsgRequestPreVote && type !== MsgRequestVote) return
  peer.leaderlessSinceTick ??= store.tick
  if (store.tick - peer.leaderlessSinceTick < leaderlessElectionTimeouts * store.config.electionTicks) return
  peer.life.setDamage({ ...damage, voting: { handOvers: 0, nextHandOverTick: 0 } })
  // Send a store heartbeat soon, because the scheduler counts this voter as lost until a heartbeat says that it votes.
  store.nextStoreHeartbeatMs = store.nowMs
  store.touch(peer)
}
