/** Bugs in the Raft core: elections, replication, reads and leases. */
import type { MutantsByName } from "./Mutant.ts"

export const inRaft: MutantsByName = {
  "commit-old-term": {
    what: "entries of earlier terms are committed by counting their copies",
    workload: "elections",
    in: "maybeCommit",
    from: "|| log.term(index) !== raft.term"
  },
  "no-noop": {
    what: "a new leader does not append an entry of its own term, unless it is the only voter",
    workload: "scenario/transfer_leader_safe",
    in: "openTerm",
    from: "appendEntry(raft, role, EntryKind.normal, raft.config.firstEntryData ?? emptyBytes)",
    to: "if (role.tracker.isSingleton) appendEntry(raft, role, EntryKind.normal, raft.config.firstEntryData ?? emptyBytes)"
  },
  "vote-for-shorter-log": {
    what: "a voter compares only the last term of the candidate's log, not its last index",
    workload: "elections",
    in: "RaftLog.isUpToDate",
    from: "return term > this.lastTermCache || (term === this.lastTermCache && index >= this.last)",
    to: "return term >= this.lastTermCache"
  },
  "heartbeat-commits-unmatched": {
    what: "heartbeats contain a commit index above the follower's match index",
    workload: "elections",
    in: "broadcastHeartbeat",
    from: "const commit = Math.min(pr.match, committed)",
    to: "const commit = pr.isLearner ? Math.min(pr.match, committed) : committed"
  },
  "learner-counts": {
    what: "learners count for the commit index",
    workload: "membership",
    in: "Tracker.follow",
    from: "this.incoming = of(confState.voters)",
    to: "this.incoming = of([...confState.voters, ...confState.learners])"
  },
  "joint-commit-one-half": {
    what: "in a joint configuration a quorum of the new voters alone commits entries",
    workload: "membership",
    in: "Tracker.committedIndex",
    from: "if (outgoing.length === 0) return a",
    to: "if (outgoing.length >= 0) return a"
  },
  "joint-vote-old-half": {
    what: "in a joint configuration a quorum of the old voters alone elects a leader",
    workload: "membership",
    in: "jointVote",
    from: 'if (a === "lost" || b === "lost") return "lost"\n  return a === "won" && b === "won" ? "won" : "pending"',
    to: "return outgoing.length === 0 ? a : b"
  },
  "lease-in-transfer": {
    what: "a leader serves reads by its lease during a leader transfer",
    workload: "reads",
    in: "leaseBasis",
    from: "&& role.transferee === 0 && !role.leaseBlocks.isBlocked"
  },
  "late-timeout-now-obeyed": {
    what: "a peer obeys a late TimeoutNow message although its leader has ended the transfer and uses its lease again",
    workload: "reads",
    in: "onTimeoutNow",
    from: 'if (isOvertaken === "yes") return'
  },
  "vote-promise-ignored": {
    what: "followers vote although they have just received a heartbeat, while the leader relies on its lease",
    workload: "reads",
    in: "onHigherTerm",
    from: "if (raft.ignoresVoteRequests && !isCampaignTransfer(m.context)) return false",
    to: "if (m.term < 0) return false",
    also: [{ in: "onVoteRequest", from: "if (isEarly && !isCampaignTransfer(m.context)) return" }]
  },
  "lease-from-answer": {
    what: "the lease starts when a heartbeat is answered, not when it was sent",
    workload: "reads",
    in: "onRoundAnswered",
    from: "role.leaseBlocks.onRoundAnswered(pr.id, round)",
    to: "role.leaseBlocks.onRoundAnswered(pr.id, round)\n  Object.assign(role.reads, { instants: Reflect.get(role.reads, 'instants').map((at, i) => (Reflect.get(role.reads, 'rounds')[i] === round ? raft.now : at)) })"
  },
  "read-round-too-early": {
    what: "a read is confirmed by a heartbeat round that was sent before the read arrived",
    workload: "reads",
    in: "ReadOnly.add",
    from: "round: this.round + 1",
    to: "round: this.round"
  },
  "read-of-an-earlier-term": {
    what: "reads with a read index of an earlier term are served after the same peer leads again",
    workload: "scenario/read_allowed_in_an_earlier_term",
    in: "onLeadership",
    from: "|| (raft.leaderId !== 0 && raft.term !== peer.seen.leaderTerm)"
  },
  "read-index-before-own-term": {
    what: "a new leader answers read index requests before it has committed an entry of its own term",
    workload: "reads",
    in: "proposeRead",
    from: "if (!role.committedOwnTerm) {",
    to: "if (!role.committedOwnTerm && raft.term < 0) {"
  },
  "majority-of-half": {
    what: "half of an even number of voters is a quorum",
    workload: "membership",
    in: "majoritySize",
    from: "return (voters >> 1) + 1",
    to: "return (voters + 1) >> 1"
  },
  "commit-by-vote-unmatched": {
    what: "the commit index in a vote request is accepted without a comparison of the term at that index",
    workload: "elections",
    in: "Raft.maybeCommitByVote",
    from: "!this.log.matchTerm(m.commit, m.commitTerm)",
    to: "m.commit > this.log.lastIndex"
  },
  // This mutant also removes two further guards that would prevent the harm: the uncommitted end of a new leader's log
  // counts as a pending conf change, and a change with an old `conf_ver` has no effect.
  "two-changes-in-force": {
    what: "a new leader proposes a conf change while one of an earlier leader may still be committed, and both are applied",
    workload: "scenario/safeguard/two-leaders-change-members",
    in: "checkConfChange",
    from: 'if (!role.committedOwnTerm) return "termNotCommitted"',
    also: [
      { in: "Raft.lead", from: "pendingConfIndex: log.lastIndex,", to: "pendingConfIndex: 0," },
      {
        in: "applyConfChange",
        from: "command !== undefined && command.header.epoch.confVer !== epochOf(region).confVer",
        to: "command !== undefined && command.header.epoch.confVer < 0"
      }
    ]
  },
  "demoted-forgotten": {
    what: "a voter that becomes a learner is missing in the configuration after the joint state",
    workload: "membership",
    in: "leaveJointMembership",
    from: "for (const id of draft.learnersNext) draft.learners.add(id)"
  },
  "snapshot-members-ignored": {
    what: "after a snapshot Raft uses the members from before the snapshot",
    workload: "snapshots",
    in: "Raft.onSnapshotInstalled",
    from: "this.confState = normalizeConfState(snapshot.metadata.confState)"
  },
  "vote-promise-lost-at-restart": {
    what: "a restarted voter votes although it received a heartbeat directly before the restart",
    workload: "reads",
    in: "RawNode.constructor",
    from: "start.voteQuietTicks ?? (hardState.term > 0 ? config.electionTicks : 0)",
    to: "start.voteQuietTicks ?? 0"
  },
  "transfer-ended-too-early": {
    what: "after a leader transfer the leader uses its lease again too early: an answer to a heartbeat from before TimeoutNow is enough",
    workload: "scenario/lease_unsafe_during_leader_transfers",
    in: "LeaseBlocks.onRoundAnswered",
    from: "round > sent",
    to: "round >= sent"
  },
  "prevote-while-led": {
    what: "a voter answers pre-vote requests with yes although it receives heartbeats from its leader",
    workload: "scenario/prevote_isolated_follower_leader_does_not_change",
    in: "onHigherTerm",
    from: "if (raft.ignoresVoteRequests && !isCampaignTransfer(m.context)) return false",
    to: "if (type === MessageType.requestVote && raft.ignoresVoteRequests && !isCampaignTransfer(m.context)) return false",
    also: [{ in: "onVoteRequest", from: "if (isEarly && !isCampaignTransfer(m.context)) return" }]
  },
  "campaigns-before-a-change": {
    what: "a peer campaigns although its log contains a committed conf change that it has not applied",
    workload: "scenario/safeguard/change-committed-and-not-applied",
    in: "mayCampaign",
    from: "&& !raft.hasConfChangeBetween(raft.log.applied, raft.log.committed)"
  },
  "uncommitted-never-freed": {
    what: "committed entries still count for the limit of uncommitted bytes, until the leader accepts no more proposals",
    workload: "snapshots",
    in: "onCommittedHanded",
    from: "role.uncommittedBytes = Math.max(0, role.uncommittedBytes - bytes)"
  },
  "lease-from-one-half": {
    what: "in a joint configuration a quorum of the new voters alone confirms reads and the lease",
    workload: "scenario/joint_lease",
    in: "Tracker.quorumRound",
    from: "return Math.min(this.roundOf(this.incoming), this.roundOf(this.outgoing))",
    to: "return this.roundOf(this.incoming)"
  }
}
