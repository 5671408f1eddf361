/**
 * Elections: vote requests, the count of votes, and the result; for candidates and pre-candidates.
 *
 * A pre-candidate asks whether it would win, without raising its term (Raft thesis 9.6; script prevote.txt):
 *
 * 1. C is isolated. Without pre-vote it campaigns again and again and raises its term each time.
 * 2. C is connected again. Its higher term makes leader A step down, although C cannot win: its log is behind.
 * 3. With pre-vote C keeps its term until a quorum answers that it would vote for C. A stays leader.
 */

import { openTerm } from "./leader.ts"
import { allVoters } from "./membership.ts"
import { campaignTransfer, isCampaignTransfer, type Message, MessageType, makeMessage } from "./message.ts"
import { jointVote, type VoteResult } from "./quorum.ts"
import type { Raft } from "./raft.ts"
import type { Candidate, PreCandidate, Transfer } from "./role.ts"
import { emptyBytes } from "./types.ts"

/** Starts an election, after a timeout or at the caller's request. Returns false if this peer must not campaign now. */
export function hup(raft: Raft): boolean {
  if (raft.role.kind === "leader" || raft.promises.withholdsVote || !mayCampaign(raft)) return false
  campaign(raft, raft.config.preVote ? "preElection" : "election")
  return true
}

/** Campaigns because the leader sent TimeoutNow. Skips pre-vote, and the voters ignore their vote promise. */
export function hupForTransfer(raft: Raft, transfer: Transfer): void {
  if (mayCampaign(raft)) campaign(raft, "election", transfer)
}

/** A peer must apply a committed membership change before it campaigns: until then it may count the wrong voters. */
function mayCampaign(raft: Raft): boolean {
  return raft.isPromotable && !raft.hasConfChangeBetween(raft.log.applied, raft.log.committed)
}

/** Becomes candidate or pre-candidate and asks all other voters. An only voter wins its pre-vote at once. */
function campaign(raft: Raft, kind: "preElection" | "election", transfer?: Transfer): void {
  if (kind === "preElection") raft.becomePreCandidate()
  else raft.becomeCandidate(transfer)
  const type = kind === "preElection" ? MessageType.requestPreVote : MessageType.requestVote
  const { log } = raft
  const commitTerm = log.term(log.committed)
  for (const id of allVoters(raft.confState)) {
    if (id === raft.id) continue
    raft.send(
      makeMessage({
        type,
        to: id,
        from: raft.id,
        term: kind === "preElection" ? raft.term + 1 : raft.term,
        index: log.lastIndex,
        logTerm: log.lastTerm,
        commit: log.committed,
        commitTerm: typeof commitTerm === "number" ? commitTerm : 0,
        context: transfer === undefined ? emptyBytes : campaignTransfer
      })
    )
  }
  // A pre-vote is not binding, so this peer counts its own pre-vote without waiting for a sync.
  const role = raft.role
  if (role.kind === "preCandidate") countVote(raft, role, raft.id, true)
}

export function stepCandidate(raft: Raft, role: Candidate | PreCandidate, m: Message): void {
  switch (m.type) {
    case MessageType.requestVoteResponse:
      // A vote for a transfer can reach an ordinary campaign of the same term, if this peer crashed before it had
      // stored that term. Such a vote may break the voter's promise.
      if (role.kind === "candidate" && (role.transfer !== undefined || !isCampaignTransfer(m.context)))
        onVote(raft, role, m)
      break
    case MessageType.requestPreVoteResponse:
      // A grant carries the term of its request: ignore grants for an earlier pre-vote.
      if (role.kind === "preCandidate" && (m.reject || m.term === raft.term + 1)) onVote(raft, role, m)
  }
}

function onVote(raft: Raft, role: Candidate | PreCandidate, m: Message): void {
  if (m.reject) {
    raft.maybeCommitByVote(m)
    if (raft.role !== role) return
  }
  countVote(raft, role, m.from, !m.reject)
}

/** Counts the candidate's own vote, once it is durable. */
export function countDurableVote(raft: Raft): void {
  const { role } = raft
  if (role.kind === "candidate" && raft.isOwnVoteDurable && !role.votes.has(raft.id))
    countVote(raft, role, raft.id, true)
}

/** Counts the first answer of each voter; later ones are repetitions. */
function countVote(raft: Raft, role: Candidate | PreCandidate, from: number, granted: boolean): void {
  if (!role.votes.has(from)) role.votes.set(from, granted)
  const result = tally(raft, role)
  if (result === "won") {
    if (role.kind === "preCandidate") campaign(raft, "election")
    else openTerm(raft, raft.becomeLeader())
  } else if (result === "lost") raft.becomeFollower(raft.term, 0)
}

/**
 * A candidate must not win before its own vote is durable, even with enough other votes (script two_votes_never.txt):
 *
 * 1. A campaigns in term 2 and receives the votes of B and C before its own vote is synced.
 * 2. If A led now, it could send entry 5 of term 2 to B and crash. After the restart A is back in term 1.
 * 3. A campaigns in term 2 again, and C repeats its vote. A writes another entry 5 of term 2.
 *
 * Two different entries with the same index and term break the log matching property (Raft 5.3).
 */
function tally(raft: Raft, role: Candidate | PreCandidate): VoteResult {
  const result = jointVote(raft.confState.voters, raft.confState.votersOutgoing, role.votes)
  if (result === "won" && awaitsOldLeader(role)) return "pending"
  return result === "won" && !role.votes.has(raft.id) ? "pending" : result
}

function awaitsOldLeader(role: Candidate | PreCandidate): boolean {
  const awaitedId = role.kind === "candidate" ? (role.transfer?.awaitedId ?? 0) : 0
  return awaitedId !== 0 && !role.votes.has(awaitedId)
}
