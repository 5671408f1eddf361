/**
 * The roles of a region's peers (`metapb.PeerRole`) as Raft's membership:
 *
 * | role          | voters | votersOutgoing (while joint) | learners | learnersNext |
 * | ------------- | ------ | ---------------------------- | -------- | ------------ |
 * | Voter         | yes    | yes                          |          |              |
 * | Learner       |        |                              | yes      |              |
 * | IncomingVoter | yes    |                              |          |              |
 * | DemotingVoter |        | yes                          |          | yes          |
 *
 * Source: tikv `util::conf_state_from_region`.
 */
import { metapb } from "@reefkv/wire"
import type { ConfState } from "../../raft/types.ts"

const { PeerRole } = metapb

/** The part of a region that decides its configuration. */
interface Members {
  readonly peers: ReadonlyArray<{ readonly id: number; readonly role: number }>
}

/** True while the region is in a joint configuration. */
export const isJoint = (region: Members): boolean =>
  region.peers.some((peer) => peer.role === PeerRole.IncomingVoter || peer.role === PeerRole.DemotingVoter)

export const confStateOf = (region: Members): ConfState => {
  const joint = isJoint(region)
  const voters: Array<number> = []
  const learners: Array<number> = []
  const votersOutgoing: Array<number> = []
  const learnersNext: Array<number> = []
  for (const peer of region.peers) {
    switch (peer.role) {
      case PeerRole.Learner:
        learners.push(peer.id)
        break
      case PeerRole.IncomingVoter:
        voters.push(peer.id)
        break
      case PeerRole.DemotingVoter:
        votersOutgoing.push(peer.id)
        learnersNext.push(peer.id)
        break
      default:
        voters.push(peer.id)
        if (joint) votersOutgoing.push(peer.id)
    }
  }
  return { voters, learners, votersOutgoing, learnersNext, autoLeave: false }
}
