/**
 * The leader's role: the start of its term, each tick and message, what a Ready sends, and membership changes. The details
 * are in `replication.ts`, `leaderReads.ts`, `transfer.ts` and `proposals.ts`.
 */
import { fail } from "./assert.ts"
import { broadcastHeartbeat, onRoundAnswered, onRoundsChanged, proposeRead } from "./leaderReads.ts"
import { isVoter } from "./membership.ts"
import { type Message, MessageType } from "./message.ts"
import { appendEntry, maybeAutoLeave } from "./proposals.ts"
import type { Raft } from "./raft.ts"
import {
  flushAppends,
  markAllDue,
  maybeCommit,
  onAppendAccepted,
  onAppendRefused,
  onFollowerAlive
} from "./replication.ts"
import type { Leader } from "./role.ts"
import { maybeFinishTransfer, startTransfer } from "./transfer.ts"
import { EntryKind, emptyBytes, type StepRefusal } from "./types.ts"

/** Appends a no-op, because a leader can commit entries of earlier terms only together with one of its own. Raft 5.4.2. */
export function openTerm(raft: Raft, role: Leader): void {
  const self = role.tracker.get(raft.id)
  if (self === undefined) fail("a leader that is no member")
  self.match = raft.log.stable
  self.becomeReplicate()
  self.recentActive = true
  appendEntry(raft, role, EntryKind.normal, raft.config.firstEntryData ?? emptyBytes)
  markAllDue(role, "evenEmpty")
}

/**
 * Check quorum: a leader that received no message from a quorum for `electionTicks` steps down (script checkquorum.txt).
 * Otherwise an isolated leader would accept proposals that it cannot commit, and clients would not look for the new leader.
 */
export function tickLeader(raft: Raft, role: Leader): boolean {
  const { config } = raft
  if (++role.quorumElapsed >= config.electionTicks) {
    role.quorumElapsed = 0
    if (config.checkQuorum) {
      if (!role.tracker.isQuorumActive()) {
        raft.becomeFollower(raft.term, 0)
        return true
      }
      role.tracker.resetActivity()
    }
  }
  if (role.transferee !== 0 && ++role.transferElapsed >= config.electionTicks) role.transferee = 0
  if (raft.confState.autoLeave) maybeAutoLeave(raft, role)
  if (++role.heartbeatElapsed < config.heartbeatTicks) return role.appendsDue
  role.heartbeatElapsed = 0
  role.heartbeatDue = true
  return true
}

export function stepLeader(raft: Raft, role: Leader, m: Message): StepRefusal | undefined {
  switch (m.type) {
    case MessageType.append:
    case MessageType.heartbeat:
    case MessageType.snapshot:
      return "secondLeader"
    case MessageType.readIndex:
      proposeRead(raft, role, m.from, m.entries[0]!.data)
      return undefined
    case MessageType.transferLeader:
      startTransfer(raft, role, m.from)
      return undefined
    case MessageType.appendResponse:
    case MessageType.heartbeatResponse: {
      const pr = role.tracker.get(m.from)
      if (pr === undefined || m.from === raft.id) return "unknownPeer"
      // Reject an acknowledgement beyond the end of the log. Only a leader checks this, because a former leader that
      // crashed before its own sync may legitimately get answers for entries that it has lost.
      if (m.index > raft.log.lastIndex && m.type === MessageType.appendResponse && !m.reject) return "malformed"
      pr.recentActive = true
      if (m.type === MessageType.heartbeatResponse) {
        pr.runId = m.index
        onFollowerAlive(raft, role, pr)
        onRoundAnswered(raft, role, pr, m)
        // If this peer is the target of a transfer and still follows, send TimeoutNow again. The earlier TimeoutNow was
        // lost, or was ignored because it arrived after a later heartbeat.
        maybeFinishTransfer(raft, role, pr)
      } else if (m.reject) onAppendRefused(raft, role, pr, m)
      else if (onAppendAccepted(raft, role, pr, m.index)) maybeFinishTransfer(raft, role, pr)
      return undefined
    }
    default:
      return undefined
  }
}

/** Sends heartbeats and appends that are due. Called once per Ready. */
export function flushLeader(raft: Raft, role: Leader): void {
  if (role.heartbeatDue) {
    role.heartbeatDue = false
    broadcastHeartbeat(raft, role)
  }
  if (role.appendsDue) flushAppends(raft, role)
}

/** The membership has just changed under this leader. */
export function onMembershipChanged(raft: Raft, role: Leader): void {
  const { confState, log } = raft
  if (!isVoter(confState, raft.id)) {
    // This leader was removed or demoted. It sent the followers the new commit index when the change was committed.
    raft.becomeFollower(raft.term, 0)
    return
  }
  // The store of a new member creates the peer when it receives the first message: send a heartbeat at once.
  if (role.tracker.reconfigure(confState, log.lastIndex)) role.heartbeatDue = true
  // The new quorum may be smaller and commit more entries.
  if (maybeCommit(raft, role)) markAllDue(role, "evenEmpty")
  else markAllDue(role, "ifEntries")
  onRoundsChanged(raft, role)
  if (role.transferee !== 0 && !isVoter(confState, role.transferee)) role.transferee = 0
}
