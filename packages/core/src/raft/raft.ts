/**
 * One peer's protocol state, and the transitions between its roles.
 *
 * This file owns term, vote, membership, role, election timer and outgoing messages, and calls nothing above it. The
 * behaviour of each role is in `leader.ts`, `candidate.ts` and `follower.ts`; `step.ts` picks the role. Time and random
 * numbers are passed in.
 */
import { fail } from "./assert.ts"
import { LeaseBlocks } from "./lease.ts"
import { RaftLog } from "./log.ts"
import { allMembers, isVoter, normalizeConfState } from "./membership.ts"
import { isForwarded, type Message, MessageType, makeMessage, mustFollowSync } from "./message.ts"
import type { VoterPromises } from "./promises.ts"
import { ReadOnly } from "./readOnly.ts"
import type { ReadState } from "./ready.ts"
import type { Leader, Role, Transfer } from "./role.ts"
import type { Storage } from "./storage.ts"
import { Tracker } from "./tracker.ts"
import { type Config, type ConfState, EntryKind, type HardState, type Snapshot } from "./types.ts"

const defaultMaxPendingReads = 4096
const defaultMaxPendingMessages = 4096
/**
 * The first pre-vote is repeated after this many ticks. It may have arrived one tick before the vote promises of the
 * other peers ended, and so have been ignored. Waiting another full election timeout would be too long for clients.
 */
const preVoteAgainTicks = 3
/** Unapplied entries are scanned for membership changes in pages of this size. */
const scanPageBytes = 1 << 20

/**
 * The state from which a `Raft` is built, besides its log. Used at startup, and when an idle peer that has released its
 * state resumes (rest.ts).
 */
export interface RaftStart {
  readonly id: number
  readonly hardState: HardState
  /** Sorted, as `normalizeConfState` returns it. */
  readonly confState: ConfState
  readonly appliedIndex: number
  readonly promises: VoterPromises
  /** Chosen at random if absent. */
  readonly electionTimeout?: number
}

export class Raft {
  readonly id: number
  readonly config: Config
  readonly storage: Storage
  readonly log: RaftLog
  readonly maxPendingReads: number
  readonly promises: VoterPromises
  term: number
  vote: number
  confState: ConfState
  role: Role
  /** The caller's monotonic clock at the last `setNow`, in milliseconds. */
  now: number | undefined = undefined
  messages: Message[] = []
  messagesAfterSync: Message[] = []
  readStates: ReadState[] = []
  /** Messages dropped because `maxPendingMessages` were queued. */
  droppedMessages = 0
  private durableTerm: number
  private durableVote: number
  private readonly maxPendingMessages: number

  constructor(config: Config, storage: Storage, start: RaftStart) {
    const { hardState } = start
    this.id = start.id
    this.config = config
    this.storage = storage
    this.log = new RaftLog(storage, hardState.commit, start.appliedIndex, config.maxCommittedBytesPerReady)
    this.maxPendingReads = config.maxPendingReads ?? defaultMaxPendingReads
    this.maxPendingMessages = config.maxPendingMessages ?? defaultMaxPendingMessages
    this.term = hardState.term
    this.vote = hardState.vote
    this.durableTerm = hardState.term
    this.durableVote = hardState.vote
    this.confState = start.confState
    this.promises = start.promises
    this.role = this.makeFollower(0, start.electionTimeout)
  }

  get leaderId(): number {
    const role = this.role
    return role.kind === "follower" ? role.leader : role.kind === "leader" ? this.id : 0
  }

  /** True for a voter that is not waiting for a snapshot: only such a peer may campaign. */
  get isPromotable(): boolean {
    return isVoter(this.confState, this.id) && this.log.pendingSnapshot === undefined
  }

  /** True while this peer ignores vote requests: it leads, or its vote promise holds. See `onHigherTerm`. */
  get ignoresVoteRequests(): boolean {
    return this.config.checkQuorum && (this.promises.withholdsVote || this.role.kind === "leader")
  }

  // --- transitions: the only places that assign `role` ---

  becomeFollower(term: number, leader: number): void {
    this.enterTerm(term)
    this.role = this.makeFollower(leader)
  }

  becomePreCandidate(): void {
    if (this.role.kind === "leader") fail("a leader cannot become pre-candidate")
    const isFirst = this.role.kind === "follower"
    const timeout = this.drawElectionTimeout()
    this.role = {
      kind: "preCandidate",
      electionElapsed: 0,
      electionTimeout: isFirst ? Math.min(preVoteAgainTicks, timeout) : timeout,
      votes: new Map()
    }
  }

  becomeCandidate(transfer?: Transfer): void {
    if (this.role.kind === "leader") fail("a leader cannot become candidate")
    this.enterTerm(this.term + 1)
    this.vote = this.id
    this.role = {
      kind: "candidate",
      electionElapsed: 0,
      electionTimeout: this.drawElectionTimeout(),
      votes: new Map(),
      transfer
    }
  }

  becomeLeader(): Leader {
    if (this.role.kind !== "candidate") fail(`a ${this.role.kind} cannot become leader`)
    return this.lead()
  }

  /**
   * Initialises the leader's role. Called by `becomeLeader`, and when an idle leader that has released its state
   * resumes (rest.ts).
   */
  lead(): Leader {
    const { config, log } = this
    const tracker = new Tracker(this.id, this.confState, log.lastIndex, {
      maxInflightMessages: config.maxInflightMessages,
      maxInflightBytes: config.maxInflightBytes ?? 0
    })
    this.promises.onElected()
    const role = {
      kind: "leader",
      tracker,
      reads: new ReadOnly(this.maxPendingReads),
      leaseBlocks: new LeaseBlocks(),
      earlyReads: [],
      heartbeatElapsed: 0,
      quorumElapsed: 0,
      transferee: 0,
      transferElapsed: 0,
      // An entry of an earlier term may be a membership change that is not applied yet. Treat the last entry as one.
      pendingConfIndex: log.lastIndex,
      uncommittedBytes: 0,
      committedOwnTerm: false,
      readsElsewhere: false,
      heartbeatDue: false,
      appendsDue: false,
      quorumRound: 0
    } satisfies Leader
    this.role = role
    return role
  }

  // --- messages and membership ---

  /** True if an entry with an index in `(after, upTo]` changes the membership. Unreadable entries count as changes. */
  hasConfChangeBetween(after: number, upTo: number): boolean {
    let from = after + 1
    while (from <= upTo) {
      const page = this.log.slice(from, upTo + 1, scanPageBytes)
      if (typeof page === "string" || page.length === 0) return true
      for (const entry of page) if (entry.kind !== EntryKind.normal) return true
      from += page.length
    }
    return false
  }

  /**
   * Advances the commit index from a vote request or rejection, which carries the sender's commit index and the term of
   * that entry. If this log holds the same entry, it is committed here too (raft-rs `maybe_commit_by_vote`; script
   * commit_by_refusal.txt).
   *
   * This is needed if a leader removed itself and stopped before its followers received the new commit index. The
   * followers count the removed peer as a voter until a vote message shows them that the removal is committed.
   */
  maybeCommitByVote(m: Message): void {
    if (m.commit === 0 || m.commitTerm === 0 || this.role.kind === "leader") return
    const before = this.log.committed
    if (m.commit <= before || !this.log.matchTerm(m.commit, m.commitTerm)) return
    this.log.commitTo(m.commit)
    // A membership change among the newly committed entries may change the voters: campaign again once it is applied.
    if (this.role.kind !== "follower" && this.hasConfChangeBetween(before, m.commit)) this.becomeFollower(this.term, 0)
  }

  /** Queues a message and sets its term if it has none. Drops it if `maxPendingMessages` are queued. */
  send(m: Message): void {
    this.push(m.term === 0 && !isForwarded(m.type) ? { ...m, term: this.term } : m)
  }

  /** Like `send`, for a message whose term is already right. */
  push(m: Message): void {
    const queue = mustFollowSync(m.type) ? this.messagesAfterSync : this.messages
    // Never drop a snapshot message: the leader sends that follower nothing else until the snapshot is reported.
    if (queue.length >= this.maxPendingMessages && m.type !== MessageType.snapshot) {
      this.droppedMessages++
      return
    }
    queue.push(m)
  }

  /**
   * Allows peer `from` to serve its read once it has applied `index`: this peer gets a read state, and any other peer a
   * message.
   */
  answerRead(from: number, context: Uint8Array, index: number): void {
    if (from === this.id) {
      this.readStates.push({ index, context })
      return
    }
    const { role } = this
    if (role.kind === "leader") {
      role.readsElsewhere = true
      // Send the commit index at once, because the follower must apply up to `index` before it can read.
      const pr = this.config.skipBroadcastCommit ? role.tracker.get(from) : undefined
      if (pr?.canBumpCommit(this.log.committed)) {
        pr.due = "evenEmpty"
        role.appendsDue = true
      }
    }
    const entries = [{ kind: EntryKind.normal, term: 0, index: 0, data: context }]
    this.send(makeMessage({ type: MessageType.readIndexResponse, to: from, from: this.id, index, entries }))
  }

  // --- durability ---

  /** The last Ready is durable, with this term and vote in its hard state. */
  onDurable(term: number, vote: number): void {
    this.durableTerm = term
    this.durableVote = vote
  }

  /** True once a restart cannot lose this peer's vote for itself in the current term. */
  get isOwnVoteDurable(): boolean {
    return this.durableTerm === this.term && this.durableVote === this.id
  }

  /** True if a restart would return to the current term and vote. */
  get isDurable(): boolean {
    return this.durableTerm === this.term && this.durableVote === this.vote
  }

  /**
   * Adopts the membership of a snapshot that is durable and installed. This must not happen when the snapshot is
   * received: entries that were handed out earlier may still be applied after that, and their membership changes start
   * from the old membership.
   */
  onSnapshotInstalled(snapshot: Snapshot): void {
    this.log.installedSnapshot(snapshot.metadata.index)
    this.confState = normalizeConfState(snapshot.metadata.confState)
  }

  /** Called for each message of the current leader: the vote promise starts again. */
  renewVotePromise(): void {
    if (this.config.checkQuorum) this.promises.onLeaderMessage(this.config.electionTicks)
  }

  assertInvariants(): void {
    this.log.assertInvariants()
    normalizeConfState(this.confState)
    if (this.term < this.durableTerm) fail(`term ${this.term} fell below the durable ${this.durableTerm}`)
    if (this.log.lastTerm > this.term) fail(`last entry has term ${this.log.lastTerm} above our ${this.term}`)
    const role = this.role
    if (role.kind === "candidate" && this.vote !== this.id) fail(`a candidate that voted for ${this.vote}`)
    if (role.kind !== "leader") return
    const members = allMembers(this.confState)
    if (role.tracker.progress.length !== members.length) fail("progress does not cover the members")
    for (const id of members) {
      const pr = role.tracker.get(id)
      if (pr === undefined) fail(`no progress for member ${id}`)
      if (pr.match >= pr.next) fail(`peer ${id} has match ${pr.match} at or above next ${pr.next}`)
      if (pr.match > this.log.lastIndex) fail(`peer ${id} has match ${pr.match} beyond ${this.log.lastIndex}`)
      if (pr.state !== "replicate" && pr.inflights.count > 0) fail(`peer ${id} has messages in flight in ${pr.state}`)
      if (pr.state !== "snapshot" && pr.pendingSnapshot !== 0) fail(`peer ${id} awaits a snapshot in ${pr.state}`)
      if (id === this.id && pr.match > this.log.stable) fail(`own match ${pr.match} is not durable`)
    }
  }

  private enterTerm(term: number): void {
    if (term < this.term) fail(`term would fall from ${this.term} to ${term}`)
    if (term === this.term) return
    this.term = term
    this.vote = 0
  }

  private makeFollower(leader: number, electionTimeout = this.drawElectionTimeout()): Role {
    return {
      kind: "follower",
      leader,
      electionElapsed: 0,
      electionTimeout,
      lostTimeout: 0
    }
  }

  private drawElectionTimeout(): number {
    const { electionTicks, random } = this.config
    return electionTicks + Math.floor(random() * electionTicks)
  }
}
