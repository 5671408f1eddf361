/**
 * The minimal state of an idle peer: its membership and a few numbers, from which the full state can be rebuilt with
 * the end of its log. A store with thousands of groups keeps only this for its idle groups, because a whole `Raft`
 * takes 1.7 KB.
 *
 * A peer may rest in this form if it is quiet: all its entries are durable, committed and applied, and it has nothing
 * to send. A leader must also know that every member has its whole log and has answered its last heartbeat round, and
 * must have no open read, proposal, transfer or membership change.
 *
 * Two things are lost. The send times of the heartbeat rounds are dropped, so a leader has no lease until a quorum has
 * answered a new round. And the tick counts since the last message or quorum check restart from 0.
 */
import type { VoterPromises } from "./promises.ts"
import { Raft } from "./raft.ts"
import type { Leader } from "./role.ts"
import type { Storage } from "./storage.ts"
import type { Config, ConfState, HardState } from "./types.ts"

export class Rested {
  readonly id: number
  readonly config: Config
  readonly storage: Storage
  readonly confState: ConfState
  readonly promises: VoterPromises
  /** 0 for a leader. */
  readonly electionTimeout: number
  /** The last heartbeat round that this leader has sent. */
  readonly round: number
  readonly readsElsewhere: boolean

  constructor(raft: Raft) {
    const { role } = raft
    this.id = raft.id
    this.config = raft.config
    this.storage = raft.storage
    this.confState = raft.confState
    this.promises = raft.promises
    this.electionTimeout = role.kind === "leader" ? 0 : role.electionTimeout
    this.round = role.kind === "leader" ? role.reads.round : 0
    this.readsElsewhere = role.kind === "leader" && role.readsElsewhere
  }

  /** Rebuilds the full state. `hardState` and `leader` are the values from when the peer began to rest. */
  resume(hardState: HardState, leader: number): Raft {
    const { config, confState, electionTimeout, id, promises, readsElsewhere, round, storage } = this
    const appliedIndex = hardState.commit
    const raft = new Raft(config, storage, {
      id,
      hardState,
      confState,
      appliedIndex,
      promises,
      electionTimeout
    })
    if (leader === id) resumeLeader(raft, hardState.commit, round, readsElsewhere)
    else if (raft.role.kind === "follower") raft.role.leader = leader
    return raft
  }
}

const resumeLeader = (raft: Raft, last: number, round: number, readsElsewhere: boolean): void => {
  const { id } = raft
  const role = raft.lead()
  role.committedOwnTerm = true
  role.readsElsewhere = readsElsewhere
  role.reads.round = round
  role.quorumRound = round
  for (const pr of role.tracker.progress) {
    pr.match = last
    pr.becomeReplicate()
    // The members count as active until the next quorum check, because they have had no time to answer.
    pr.recentActive = true
    if (pr.id === id) continue
    pr.sentCommit = last
    pr.ackedRound = round
  }
}

/** True if `Rested` has everything that this peer must remember. The caller has checked that no Ready is due. */
export const isQuiet = (raft: Raft): boolean => {
  const { log, role } = raft
  if (!log.isSettled || !raft.isDurable) return false
  if (role.kind === "follower") return role.leader !== 0
  return role.kind === "leader" && isQuietLeader(role, log.lastIndex)
}

const isQuietLeader = (role: Leader, last: number): boolean =>
  role.committedOwnTerm &&
  role.transferee === 0 &&
  role.pendingConfIndex <= last &&
  role.uncommittedBytes === 0 &&
  role.earlyReads.length === 0 &&
  role.reads.pending === 0 &&
  !role.leaseBlocks.isBlocked &&
  role.tracker.peers.every(
    (pr) =>
      pr.state === "replicate" &&
      pr.match === last &&
      pr.next === last + 1 &&
      pr.inflights.count === 0 &&
      pr.sentCommit === last &&
      pr.ackedRound === role.reads.round &&
      pr.arrivedSnapshot === 0
  )
