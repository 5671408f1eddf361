/**
 * Checks that no peer can be elected during a lease, in the regions and in the scheduler group. A leader's lease begins
 * when it sends a heartbeat that a quorum then answers. So a peer that has answered must not grant a vote
 * for a later term, or campaign, until that lease has ended. The peer cannot know whether the leader needs its answer
 * for the quorum, so one broken promise is a failure. The votes of a leader transfer are exempt: see StoreLeases.ts.
 * Pre-votes are not checked: they elect no peer, and can leave after the answer to a heartbeat that arrived later.
 *
 * Only messages are observed, so the rule holds across restarts and the replacement of a peer by a split.
 */
import { defaultStoreConfig } from "@reefkv/core"
import type { Checker, Cluster, Host } from "@reefkv/sim"
import { equalBytes, eraftpb, type raft_serverpb } from "@reefkv/wire"
import { isFromLeader } from "./messages.ts"

const { MessageType } = eraftpb
/** The number of heartbeat rounds that are kept for each leader. An answer to an older round is not checked. */
const roundsMax = 64

/** The lease that a heartbeat round gives its leader if a quorum answers. */
interface Lease {
  readonly leader: Host
  readonly term: number
  /** The heartbeat's context, which identifies the round within the term. */
  readonly round: Uint8Array
  /** The virtual time at which the lease ends. */
  readonly untilMs: number
}

export class VotePromises implements Checker {
  private readonly cluster: Cluster
  /** The latest rounds by the leader's peer id, oldest first. */
  private readonly rounds = new Map<number, Array<Lease>>()
  /** The last lease that each peer has supported, by the peer's id. */
  private readonly promises = new Map<number, Lease>()
  /** The campaigns of leader transfers, as "candidate term". */
  private readonly transfers = new Set<string>()

  constructor(cluster: Cluster) {
    this.cluster = cluster
  }

  onRaftMessage({ fromPeer, message, regionId, toPeer }: raft_serverpb.RaftMessage, from: Host): void {
    if (message === undefined || fromPeer === undefined || toPeer === undefined) return
    // No earlier lease is left once this peer has been elected. The other checkers verify that.
    if (isFromLeader(message)) this.promises.delete(fromPeer.id)
    switch (message.msgType) {
      case MessageType.MsgHeartbeat:
        this.onHeartbeat(fromPeer.id, message, from)
        return
      case MessageType.MsgHeartbeatResponse: {
        const lease = this.rounds.get(toPeer.id)?.findLast((one) => isRoundOf(one, message))
        if (lease !== undefined && lease.untilMs > (this.promises.get(fromPeer.id)?.untilMs ?? 0))
          this.promises.set(fromPeer.id, lease)
        return
      }
      case MessageType.MsgRequestVote:
        // Only the vote request of a transfer has a context.
        if (message.context.length > 0) this.transfers.add(`${fromPeer.id} ${message.term}`)
        else this.onVote(fromPeer.id, regionId, message, from, "campaigns")
        return
      case MessageType.MsgRequestVoteResponse:
        if (!message.reject && !this.transfers.has(`${toPeer.id} ${message.term}`))
          this.onVote(fromPeer.id, regionId, message, from, "grants a vote")
    }
  }

  private onHeartbeat(leaderId: number, message: eraftpb.Message, leader: Host): void {
    const rounds = this.rounds.getOrInsert(leaderId, [])
    const last = rounds.at(-1)
    if (last !== undefined && isRoundOf(last, message)) return
    if (rounds.length === roundsMax) rounds.shift()
    const untilMs = this.cluster.world.nowMs + this.leaseMsOf(leader) / leader.rate
    rounds.push({ leader, term: message.term, round: message.context, untilMs })
  }

  private onVote(peerId: number, regionId: number, { term }: eraftpb.Message, host: Host, what: string): void {
    const { world } = this.cluster
    const lease = this.promises.get(peerId)
    if (lease === undefined || term <= lease.term || world.nowMs >= lease.untilMs) return
    world.fail(
      `peer ${peerId} of region ${regionId} on ${host.name} ${what} for term ${term}, although it has promised ` +
        `${lease.leader.name} in term ${lease.term} not to vote for another ${(lease.untilMs - world.nowMs).toFixed(0)} ms`
    )
  }

  private leaseMsOf(host: Host): number {
    const { group, options } = this.cluster
    if (group?.hosts.includes(host) !== true) return options.store.leaseMs
    return options.group?.member.replica?.leaseMs ?? defaultStoreConfig.leaseMs
  }
}

const isRoundOf = ({ round, term }: Lease, message: eraftpb.Message): boolean =>
  term === message.term && equalBytes(round, message.context)
