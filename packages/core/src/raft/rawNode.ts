/**
 * The interface of one Raft peer: it takes ticks, messages and proposals, and returns a `Ready` with the work to do.
 *
 * It is synchronous, and expects a single caller. At most one Ready is outstanding: after `ready()` the caller may
 * still tick and step, but `hasReady()` returns false until `advanceAppend`. Committed entries may be applied later;
 * `advanceApply` reports that.
 *
 * A caller with many idle groups calls `rest()` to save memory. A resting node keeps only a minimal state (rest.ts),
 * and rebuilds the full state when a call needs it.
 */
import { fail } from "./assert.ts"
import { countDurableVote, hup } from "./candidate.ts"
import { checkConfig } from "./checkConfig.ts"
import { forwardRead } from "./follower.ts"
import { flushLeader } from "./leader.ts"
import { leaseBasis, proposeRead, quorumAckedAt } from "./leaderReads.ts"
import { normalizeConfState } from "./membership.ts"
import { type Message, MessageType, makeMessage } from "./message.ts"
import { VoterPromises } from "./promises.ts"
import { maybeAutoLeave, onCommittedHanded, propose, proposeConfChange } from "./proposals.ts"
import { Raft } from "./raft.ts"
import type { Ready } from "./ready.ts"
import { onOwnDurable, onSnapshotReported, onUnreachable, sendCommit } from "./replication.ts"
import { isQuiet, Rested } from "./rest.ts"
import type { Leader } from "./role.ts"
import { applyConfChange, step, tick } from "./step.ts"
import type { Storage } from "./storage.ts"
import { startTransfer } from "./transfer.ts"
import {
  type ConfChangeV2,
  type Config,
  type ConfState,
  type Entry,
  EntryKind,
  type HardState,
  type PeerStart,
  type ProgressStatus,
  type ProposeResult,
  type RoleName,
  type SoftState,
  type Status,
  type StepRefusal
} from "./types.ts"

const notLeader: ProposeResult = { ok: false, reason: "notLeader" }

export class RawNode {
  private state: Raft | Rested
  /** The last Ready, until `advanceAppend` acknowledges it. */
  private outstanding: Ready | undefined = undefined
  private handedTerm: number
  private handedVote: number
  private handedCommit: number
  /** Commit index in the last Ready that had to be synced. */
  private syncedCommit: number
  private handedLeader = 0
  private handedRole: RoleName = "follower"

  constructor(config: Config, start: PeerStart, storage: Storage) {
    checkConfig(config, start.id)
    const { hardState, confState } = storage.initialState()
    const quietTicks = start.voteQuietTicks ?? (hardState.term > 0 ? config.electionTicks : 0)
    this.state = new Raft(config, storage, {
      id: start.id,
      hardState,
      confState: normalizeConfState(confState),
      appliedIndex: start.appliedIndex,
      promises:
        start.promises ??
        new VoterPromises(config.checkQuorum ? quietTicks : 0, hardState.term, storage.lastIndex(), start.runId)
    })
    this.handedTerm = hardState.term
    this.handedVote = hardState.vote
    this.handedCommit = this.state.log.committed
    this.syncedCommit = this.handedCommit
  }

  /**
   * Saves memory by discarding the state that a quiet peer does not need. Does nothing if the peer has work left. The
   * only visible effect is that a leader loses its lease, until a quorum has answered a new heartbeat round.
   */
  rest(): void {
    const { state } = this
    if (state instanceof Raft && this.outstanding === undefined && !this.hasReady() && isQuiet(state)) {
      this.state = new Rested(state)
    }
  }

  get isResting(): boolean {
    return this.state instanceof Rested
  }

  /** The full state, for callers that change it. Resumes a resting node. */
  private get raft(): Raft {
    const { state } = this
    if (state instanceof Raft) return state
    const raft = this.resumed(state)
    this.state = raft
    return raft
  }

  /** The full state, for reading. For a resting node this is a temporary copy, so the node stays at rest. */
  private get view(): Raft {
    const { state } = this
    return state instanceof Raft ? state : this.resumed(state)
  }

  /** The leader's role state. Undefined if this peer is not the leader, or is resting. */
  private get leading(): Leader | undefined {
    const { state } = this
    return state instanceof Raft && state.role.kind === "leader" ? state.role : undefined
  }

  /**
   * Rebuilds the full state of a resting node. Term, vote, commit index and leader are taken from the last Ready. They
   * are current, because a node only rests when no Ready is due.
   */
  private resumed(rested: Rested): Raft {
    const hardState = { term: this.handedTerm, vote: this.handedVote, commit: this.handedCommit }
    return rested.resume(hardState, this.handedLeader)
  }

  // --- input ---

  /** Advances time by one tick. Returns true if that produced something for the next Ready. */
  tick(campaignDelayTicks = 0): boolean {
    return tick(this.raft, campaignDelayTicks)
  }

  /**
   * Tells a follower that was not ticked that its leader has sent nothing for `ticks` ticks. The random part of the
   * election timeout still has to pass, so that followers do not campaign at the same time.
   */
  countSilence(ticks: number): void {
    const { config, role } = this.raft
    if (role.kind !== "follower") return
    role.electionElapsed = Math.max(role.electionElapsed, Math.min(ticks, config.electionTicks))
  }

  /** Sets the monotonic time. Call it before `tick`, `step` and `ready`: heartbeat rounds start at this instant. */
  setNow(nowMs: number): void {
    this.raft.now = nowMs
  }

  /** Handles a message of another peer. Returns the reason if the message is refused; no message makes it throw. */
  step(m: Message): StepRefusal | undefined {
    return step(this.raft, m)
  }

  /** Starts an election now. Ignored by a leader, by a peer that is no voter, and while the vote promise holds. */
  campaign(): void {
    hup(this.raft)
  }

  propose(data: Uint8Array): ProposeResult {
    const role = this.raft.role
    return role.kind === "leader" ? propose(this.raft, role, data) : notLeader
  }

  /** `data` becomes the entry's content. `cc` is the same change, decoded: it is checked against the current membership. */
  proposeConfChange(data: Uint8Array, cc: ConfChangeV2): ProposeResult {
    const role = this.raft.role
    return role.kind === "leader" ? proposeConfChange(this.raft, role, data, cc) : notLeader
  }

  /**
   * Applies a committed membership change and returns the new membership. Call it once per change, before `advanceApply`
   * reports its index. Adding a member or removing a peer a second time changes nothing. Throws if the change is impossible
   * in the current membership. Pass the entry's `index`, so that a change covered by an installed snapshot is ignored.
   */
  applyConfChange(cc: ConfChangeV2, index?: number): ConfState {
    return applyConfChange(this.raft, cc, index)
  }

  /**
   * Call this instead of `applyConfChange` if the state machine rejects a committed membership change. With the entry's
   * `index` the next change may be proposed at once, otherwise after `advanceApply` has passed the entry.
   */
  applyConfChangeRejected(index?: number): void {
    const role = this.raft.role
    if (role.kind === "leader" && role.pendingConfIndex === index) role.pendingConfIndex = 0
  }

  /**
   * Requests an index at which a read is linearizable; a later Ready has it as a read state with the same `context`. A
   * follower asks its leader. Returns false if there is no leader or too many reads wait. A read is never answered if the
   * leader steps down or a message is lost, so the caller needs a deadline.
   */
  readIndex(context: Uint8Array): boolean {
    const role = this.raft.role
    if (role.kind === "leader") return proposeRead(this.raft, role, this.raft.id, context)
    return role.kind === "follower" && forwardRead(this.raft, role, context)
  }

  /** Transfers leadership to voter `to` once its log is complete. A follower forwards this. Progress: `leadTransferee`. */
  transferLeader(to: number): void {
    const { raft } = this
    const role = raft.role
    if (role.kind === "leader") startTransfer(raft, role, to)
    else if (role.kind === "follower" && role.leader !== 0)
      raft.send(makeMessage({ type: MessageType.transferLeader, to: role.leader, from: to }))
  }

  /** A leader sends a round of heartbeats with the next Ready. Ignored in other roles. */
  ping(): void {
    const role = this.raft.role
    if (role.kind === "leader") role.heartbeatDue = true
  }

  /** Sends the commit index to the followers that do not have it yet. Only needed with `skipBroadcastCommit`. */
  sendCommit(): void {
    const role = this.raft.role
    if (role.kind === "leader") sendCommit(this.raft, role)
  }

  /** Messages to `id` could not be delivered. */
  reportUnreachable(id: number): void {
    const role = this.raft.role
    const pr = role.kind === "leader" ? role.tracker.get(id) : undefined
    if (pr !== undefined) onUnreachable(pr)
  }

  /**
   * Reports that the leader's process has probably ended, because its connections were closed. A follower then skips
   * the random part of its election timeout. It campaigns `delayTicks` after the first tick at which the other voters
   * may vote, unless it hears from a leader first. Give each voter a different delay, so that they do not split the
   * votes.
   */
  reportLeaderLost(delayTicks: number): void {
    const { config, role } = this.raft
    if (role.kind === "follower" && role.leader !== 0) role.lostTimeout = config.electionTicks + 1 + delayTicks
  }
  get isLeaderLost(): boolean {
    const { role } = this.raft
    return role.kind === "follower" && role.lostTimeout > 0
  }

  /** Reports whether peer `id` received its snapshot. Call it exactly once for each snapshot message. */
  reportSnapshot(id: number, ok: boolean): void {
    const role = this.raft.role
    const pr = role.kind === "leader" ? role.tracker.get(id) : undefined
    if (pr !== undefined) onSnapshotReported(pr, ok)
  }

  // --- output ---

  hasReady(): boolean {
    const { state: raft } = this
    if (this.outstanding !== undefined || raft instanceof Rested) return false
    const { log, role } = raft
    return (
      log.hasUnstable ||
      raft.messages.length > 0 ||
      raft.messagesAfterSync.length > 0 ||
      log.hasCommittedToHand ||
      (role.kind === "leader" && (role.appendsDue || role.heartbeatDue)) ||
      raft.readStates.length > 0 ||
      log.committed !== this.handedCommit ||
      raft.term !== this.handedTerm ||
      raft.vote !== this.handedVote ||
      role.kind !== this.handedRole ||
      raft.leaderId !== this.handedLeader ||
      log.pendingSnapshot !== undefined
    )
  }

  /**
   * True if the next Ready has entries to write and can be delayed briefly, to share its sync with other groups. Such a
   * Ready has no change of term, role or members, no snapshot, and nothing that a caller of this peer waits for.
   */
  get isOnlyAppending(): boolean {
    const { state: raft } = this
    if (this.outstanding !== undefined || raft instanceof Rested) return false
    const { log, role } = raft
    return (
      log.hasUnstable &&
      log.pendingSnapshot === undefined &&
      raft.readStates.length === 0 &&
      raft.term === this.handedTerm &&
      raft.vote === this.handedVote &&
      role.kind === this.handedRole &&
      raft.leaderId === this.handedLeader &&
      (role.kind !== "leader" || (log.committed === this.handedCommit && !this.hasPendingConf))
    )
  }

  /** True if the next Ready has entries to write. */
  get hasUnstableEntries(): boolean {
    const { state } = this
    return state instanceof Raft && state.log.hasUnstable
  }

  /**
   * Takes the `messages` of the next Ready, so that they can be sent to the followers while the Ready is delayed. Call
   * it only on a leader for which `isOnlyAppending` is true.
   */
  takeAppends(): ReadonlyArray<Message> {
    const { raft } = this
    if (raft.role.kind !== "leader" || !this.isOnlyAppending) fail("takeAppends() of a peer that has more to do")
    flushLeader(raft, raft.role)
    const { messages } = raft
    raft.messages = []
    return messages
  }

  /** Returns the work to do, in the order of ready.ts. Call `advanceAppend` before the next `ready`. */
  ready(): Ready {
    if (this.outstanding !== undefined) fail("ready() before advanceAppend() of the previous one")
    const { raft } = this
    const { log } = raft
    if (raft.role.kind === "leader") flushLeader(raft, raft.role)
    const entries = log.unstableEntries()
    const snapshot = log.pendingSnapshot
    const committedEntries = log.handCommitted()
    if (raft.role.kind === "leader" && committedEntries.length > 0) onCommittedHanded(raft.role, committedEntries)
    const voteChanged = raft.term !== this.handedTerm || raft.vote !== this.handedVote
    const announcesConfChange = this.announcesConfChange(committedEntries)
    const mustSync = voteChanged || entries.length > 0 || snapshot !== undefined || announcesConfChange
    const ready: Ready = {
      softState: this.takeSoftState(),
      hardState: this.takeHardState(voteChanged, mustSync),
      mustSync,
      entries,
      snapshot,
      committedEntries,
      messages: announcesConfChange ? [] : raft.messages,
      messagesAfterSync: announcesConfChange ? [...raft.messages, ...raft.messagesAfterSync] : raft.messagesAfterSync,
      readStates: raft.readStates
    }
    raft.messages = []
    raft.messagesAfterSync = []
    raft.readStates = []
    this.outstanding = ready
    return ready
  }

  /** Reports that entries, hard state and snapshot of `ready` are durable, and that the storage returns them. */
  advanceAppend(ready: Ready): void {
    if (ready !== this.outstanding) fail("advanceAppend() of a Ready that is not the outstanding one")
    this.outstanding = undefined
    const { raft } = this
    if (ready.snapshot !== undefined) raft.onSnapshotInstalled(ready.snapshot)
    const last = ready.entries.at(-1)
    if (last !== undefined) raft.log.stableTo(last.index, last.term)
    raft.onDurable(this.handedTerm, this.handedVote)
    countDurableVote(raft)
    if (raft.role.kind === "leader") onOwnDurable(raft, raft.role)
  }

  /** Reports that the state machine has applied all entries up to `appliedIndex`. */
  advanceApply(appliedIndex: number): void {
    const { raft } = this
    raft.log.appliedTo(appliedIndex)
    if (raft.role.kind === "leader") maybeAutoLeave(raft, raft.role)
  }

  // --- views ---

  /** The latest instant, in the caller's clock, at which a quorum is known to have followed this leader. */
  quorumAckedAt(): number | undefined {
    const { leading } = this
    return leading === undefined ? undefined : quorumAckedAt(this.raft, leading)
  }

  /**
   * The start of this leader's lease, or undefined while it has none: before the first commit of its term, during a
   * leader transfer, while a peer may still act on a TimeoutNow (lease.ts), and always without `checkQuorum`.
   *
   * The lease must end within `electionTicks - 1` ticks of the fastest peer's clock. That is one tick less than the
   * time for which followers ignore vote requests, because a follower's next tick may come right after it received the
   * heartbeat.
   */
  leaseBasis(): number | undefined {
    const { leading } = this
    return leading === undefined ? undefined : leaseBasis(this.raft, leading)
  }

  /**
   * True if another member received a read index in this term. That member may have applied more entries than this leader,
   * and a client may have read them there. So a local read must wait until this leader has applied its commit index, else
   * the client could read an older value here afterwards.
   */
  get readsElsewhere(): boolean {
    const { state } = this
    if (state instanceof Rested) return state.readsElsewhere
    return state.role.kind === "leader" && state.role.readsElsewhere
  }

  /** For `PeerStart.promises` of the node that replaces this one, and for ticks that this node has missed. */
  get promises(): VoterPromises {
    return this.state.promises
  }

  get id(): number {
    return this.state.id
  }
  get term(): number {
    const { state } = this
    return state instanceof Raft ? state.term : this.handedTerm
  }
  get vote(): number {
    return this.view.vote
  }
  get commit(): number {
    const { state } = this
    return state instanceof Raft ? state.log.committed : this.handedCommit
  }
  get applied(): number {
    return this.view.log.applied
  }
  get role(): RoleName {
    return this.view.role.kind
  }
  /** 0 when unknown. */
  get leaderId(): number {
    const { state } = this
    return state instanceof Raft ? state.leaderId : this.handedLeader
  }
  get isLeader(): boolean {
    const { state } = this
    return state instanceof Raft ? state.role.kind === "leader" : this.handedRole === "leader"
  }
  get firstIndex(): number {
    return this.view.log.firstIndex
  }
  get lastIndex(): number {
    return this.view.log.lastIndex
  }
  get lastTerm(): number {
    return this.view.log.lastTerm
  }
  /** Index of the snapshot that this peer accepted and has not applied; 0 for none. */
  get pendingSnapshotIndex(): number {
    return this.view.log.pendingSnapshot?.metadata.index ?? 0
  }
  /** True if the log of this leader may hold a membership change that is not applied. Always false for other roles. */
  get hasPendingConf(): boolean {
    const { leading } = this
    return leading !== undefined && leading.pendingConfIndex > this.raft.log.applied
  }
  get leadTransferee(): number {
    return this.leading?.transferee ?? 0
  }
  /** True once this leader has committed an entry of its term: from then on its commit index is current. */
  get committedInOwnTerm(): boolean {
    const role = this.view.role
    return role.kind === "leader" && role.committedOwnTerm
  }
  /** Ticks without a leader after which this peer campaigns; 0 for a leader. */
  get randomizedElectionTicks(): number {
    const role = this.view.role
    return role.kind === "leader" ? 0 : role.electionTimeout
  }
  get confState(): ConfState {
    return this.state.confState
  }
  /** Reads that wait for this leader to be confirmed by a quorum. */
  get pendingReads(): number {
    return this.leading?.reads.pending ?? 0
  }
  /** Messages dropped because `maxPendingMessages` were queued for the next Ready. */
  get droppedMessages(): number {
    return this.view.droppedMessages
  }

  status(): Status {
    const raft = this.view
    const { log, role } = raft
    const progress = new Map<number, ProgressStatus>()
    if (role.kind === "leader") for (const pr of role.tracker.progress) progress.set(pr.id, pr.status())
    return {
      id: raft.id,
      term: raft.term,
      vote: raft.vote,
      commit: log.committed,
      applied: log.applied,
      leader: raft.leaderId,
      role: role.kind,
      leadTransferee: this.leadTransferee,
      progress,
      confState: raft.confState,
      electionElapsed: role.kind === "leader" ? role.quorumElapsed : role.electionElapsed,
      randomizedElectionTicks: this.randomizedElectionTicks,
      lastIndex: log.lastIndex,
      firstIndex: log.firstIndex,
      lease: { quorumAckedAt: this.quorumAckedAt(), basis: this.leaseBasis() }
    }
  }

  /** Throws if an invariant is broken. Slow; for tests and the simulator. */
  assertInvariants(): void {
    this.view.assertInvariants()
  }

  private takeSoftState(): SoftState | undefined {
    const leader = this.raft.leaderId
    const role = this.raft.role.kind
    if (leader === this.handedLeader && role === this.handedRole) return undefined
    this.handedLeader = leader
    this.handedRole = role
    return { leader, role }
  }

  /**
   * True if the commit index passes a membership change, or may pass one on a leader. The new commit index must then be
   * durable before any other peer receives it (script commit_index_before_removal.txt):
   *
   * 1. Voters are A and B. Leader A commits B's removal, sends B the commit index, and crashes before its sync.
   * 2. B applies its removal and destroys itself.
   * 3. A restarts with the old commit index: it still needs B's vote, and can never win an election.
   */
  private announcesConfChange(committedEntries: ReadonlyArray<Entry>): boolean {
    if (this.hasPendingConf && this.raft.log.committed !== this.handedCommit) return true
    for (const { kind } of committedEntries) if (kind === EntryKind.confChangeV2) return true
    return false
  }

  /**
   * Returns the hard state for the next Ready, or undefined if nothing needs to be written. Each synced Ready includes
   * the commit index, unless that is durable already (script commit_index_with_next_sync.txt). Otherwise two leaders
   * could win one term:
   *
   * 1. Voters are A, B and C. The leader adds D and then E; all five store both entries.
   * 2. A restarts. Its log holds both changes, but its durable commit index is below the first. A counts voters A, B
   *    and C, so its own vote and B's are a majority.
   * 3. C has applied both changes: its own vote and those of D and E are a majority of five.
   *
   * A leader proposes "add E" only after it has applied "add D", so the append with "add E" carries a commit index that
   * covers "add D". A syncs that index together with the entry. So A is at most one change behind, and the majorities
   * still overlap.
   */
  private takeHardState(voteChanged: boolean, mustSync: boolean): HardState | undefined {
    const { term, vote, log } = this.raft
    const commit = log.committed
    if (!voteChanged && commit === this.handedCommit && !(mustSync && commit !== this.syncedCommit)) return undefined
    if (mustSync) this.syncedCommit = commit
    this.handedTerm = term
    this.handedVote = vote
    this.handedCommit = commit
    return { term, vote, commit }
  }
}
