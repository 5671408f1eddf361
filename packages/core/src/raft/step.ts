/**
 * The handling that all roles share: of ticks, the terms of messages, vote requests and membership changes. Each event
 * is then passed on to the file of the peer's role. Driven by `rawNode.ts`.
 */
import { fail } from "./assert.ts"
import { hup, stepCandidate } from "./candidate.ts"
import { changeMembership } from "./confChange.ts"
import { stepFollower } from "./follower.ts"
import { checkMessage } from "./gateway.ts"
import { onMembershipChanged, stepLeader, tickLeader } from "./leader.ts"
import { isCampaignTransfer, isForwarded, type Message, MessageType, makeMessage } from "./message.ts"
import type { Raft } from "./raft.ts"
import { type ConfChangeV2, type ConfState, emptyBytes, type StepRefusal } from "./types.ts"

/** Returns true if this tick produced something for the next Ready. `campaignDelayTicks` lengthens the election timeout. */
export function tick(raft: Raft, campaignDelayTicks: number): boolean {
  const role = raft.role
  if (role.kind === "leader") return tickLeader(raft, role)
  raft.promises.onTick()
  // Do not take the shorter of the two timeouts: two voters could then campaign at the same time and split the votes.
  const timeout = role.kind === "follower" && role.lostTimeout > 0 ? role.lostTimeout : role.electionTimeout
  if (++role.electionElapsed < timeout + campaignDelayTicks) return false
  role.electionElapsed = 0
  return hup(raft)
}

/** Handles a message of another peer: its term first, then vote requests, which are the same for every role, then the role. */
export function step(raft: Raft, m: Message): StepRefusal | undefined {
  const refusal = checkMessage(m, raft.id, raft.confState)
  if (refusal !== undefined) return refusal
  if (isForwarded(m.type)) {
    // Forwarded requests carry term 0: skip the term check.
  } else if (m.term > raft.term) {
    if (!onHigherTerm(raft, m)) return undefined
  } else if (m.term < raft.term) {
    onLowerTerm(raft, m)
    return undefined
  }
  if (m.type === MessageType.requestVote || m.type === MessageType.requestPreVote) {
    onVoteRequest(raft, m)
    return undefined
  }
  // A leader's message ends the candidacy of this term: another peer has won it.
  const isCandidate = raft.role.kind === "candidate" || raft.role.kind === "preCandidate"
  if (isCandidate && isFromLeader(m.type)) raft.becomeFollower(m.term, m.from)
  const role = raft.role
  if (role.kind === "follower") return stepFollower(raft, role, m)
  if (role.kind === "leader") return stepLeader(raft, role, m)
  stepCandidate(raft, role, m)
  return undefined
}

/**
 * Handles a message of a higher term: adopts the term, unless the message is a pre-vote. False: ignore the message.
 *
 * A vote request must be ignored while the leader is alive (Raft thesis 4.2.3 and 6.2; script checkquorum_votes.txt):
 *
 * 1. Leader A sends a heartbeat, B and C answer. A may now serve reads by its lease.
 * 2. C loses its link to A, times out and asks B for its vote.
 * 3. If B voted, C would lead and could commit a write with B, while A still answers reads without that write.
 *
 * So B ignores C until `electionTicks` after A's last message. A transfer is the exception: A itself asked for it, and
 * stops its lease first (promises.ts).
 */
function onHigherTerm(raft: Raft, m: Message): boolean {
  const type = m.type
  if (type === MessageType.requestVote || type === MessageType.requestPreVote) {
    if (raft.ignoresVoteRequests && !isCampaignTransfer(m.context)) return false
    // A pre-vote request changes no term, neither the candidate's nor this peer's.
    if (type === MessageType.requestPreVote) return true
  }
  // A granted pre-vote carries the term that this peer asked about and has not entered yet.
  if (type === MessageType.requestPreVoteResponse && !m.reject) return true
  raft.becomeFollower(m.term, isFromLeader(type) ? m.from : 0)
  return true
}

/**
 * Answers leaders and candidates of an older term with the current term (Raft 5.1). Without that a group can hang in
 * two cases.
 *
 * A peer that is ahead of its leader (test FreeStuckCandidateWithCheckQuorum):
 *
 * 1. C was isolated and campaigned until term 5. A leads term 2, and B follows A.
 * 2. C is connected again. C ignores A's appends as outdated; A and B ignore C's vote requests, because A is alive.
 * 3. C answers an append with term 5. A steps down, and C accepts the leader of the next term.
 *
 * A candidate that is behind (script prevote_term_gap.txt): with pre-vote its term does not rise by itself. If the
 * voters of a higher term ignored it, and their own logs were too short to win, no peer could ever lead.
 *
 * etcd-io/raft answers outdated appends and heartbeats only with pre-vote or check quorum. It never answers an outdated
 * `requestVote`.
 */
function onLowerTerm(raft: Raft, m: Message): void {
  const type = m.type
  const reply = (type: MessageType) => raft.send(makeMessage({ type, to: m.from, from: raft.id, reject: true }))
  if (type === MessageType.requestPreVote) reply(MessageType.requestPreVoteResponse)
  else if (type === MessageType.requestVote) reply(MessageType.requestVoteResponse)
  else if (isFromLeader(type)) raft.send(makeMessage({ type: MessageType.appendResponse, to: m.from, from: raft.id }))
}

/**
 * Grants one vote per term, only to a candidate whose log is at least as complete as this one (Raft 5.2, 5.4.1).
 *
 * A learner must answer vote requests too: it may have been promoted by an entry that it has not received yet (script
 * learner_votes.txt).
 *
 * 1. A and B are voters, C is a learner. Leader A commits C's promotion with B; C does not receive that entry.
 * 2. A stops. B has applied the promotion, so B needs two votes out of A, B and C.
 * 3. C still counts itself as a learner. If C ignored B's request, no peer could win an election.
 */
function onVoteRequest(raft: Raft, m: Message): void {
  const isPreVote = m.type === MessageType.requestPreVote
  const free = raft.vote === m.from || (raft.vote === 0 && raft.leaderId === 0) || (isPreVote && m.term > raft.term)
  const granted = free && raft.log.isUpToDate(m.index, m.logTerm)
  const type = isPreVote ? MessageType.requestPreVoteResponse : MessageType.requestVoteResponse
  if (granted) {
    // `onHigherTerm` does not see every request, because a late response may have raised this peer's term already.
    const isEarly = raft.promises.withholdsVote
    if (isEarly && !isCampaignTransfer(m.context)) return
    // Answer with the term of the request. This peer's own term may be lower: the candidate would ignore it as outdated.
    raft.send(makeMessage({ type, to: m.from, from: raft.id, term: m.term, context: isEarly ? m.context : emptyBytes }))
    if (!isPreVote) {
      raft.vote = m.from
      if (raft.role.kind !== "leader") raft.role.electionElapsed = 0
    }
    return
  }
  const { committed } = raft.log
  const commitTerm = raft.log.term(committed)
  raft.send(
    makeMessage({
      type,
      to: m.from,
      from: raft.id,
      reject: true,
      commit: committed,
      commitTerm: typeof commitTerm === "number" ? commitTerm : 0
    })
  )
  raft.maybeCommitByVote(m)
}

export function applyConfChange(raft: Raft, cc: ConfChangeV2, index: number | undefined): ConfState {
  // An installed snapshot already contains this change.
  if (index !== undefined && index <= raft.log.applied) return raft.confState
  const outcome = changeMembership(raft.confState, cc)
  if (!outcome.ok) fail(`a committed membership change cannot be applied: ${outcome.problem}`)
  raft.confState = outcome.confState
  if (raft.role.kind === "leader") onMembershipChanged(raft, raft.role)
  return raft.confState
}

const isFromLeader = (type: MessageType): boolean =>
  type === MessageType.append || type === MessageType.heartbeat || type === MessageType.snapshot
