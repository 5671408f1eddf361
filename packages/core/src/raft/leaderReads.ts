/** A leader's heartbeat rounds, the reads that wait for them, and the start of its lease. See readOnly.ts for the rules. */
import { type Message, MessageType } from "./message.ts"
import type { Progress } from "./progress.ts"
import type { Raft } from "./raft.ts"
import { decodeRound } from "./readOnly.ts"
import type { Leader } from "./role.ts"
import { noEntries } from "./types.ts"

/** Sends the next heartbeat round to all members. */
export function broadcastHeartbeat(raft: Raft, role: Leader): void {
  const context = role.reads.startRound(raft.now)
  const { committed } = raft.log
  for (const pr of role.tracker.peers) {
    // The follower's log may differ from this one after `match`, so it must not commit beyond it.
    const commit = Math.min(pr.match, committed)
    raft.push({
      type: MessageType.heartbeat,
      to: pr.id,
      from: raft.id,
      term: raft.term,
      logTerm: 0,
      index: 0,
      commit,
      commitTerm: 0,
      entries: noEntries,
      snapshot: undefined,
      reject: false,
      rejectHint: 0,
      context
    })
    pr.sentCommit = commit
  }
}

/**
 * Accepts a read of this peer or a follower; false when `maxPendingReads` wait already.
 *
 * A new leader must commit an entry of its own term first (Raft thesis 6.4, step 1; script read_index_new_leader.txt):
 *
 * 1. Leader A commits entry 5 with B and answers the client. B does not receive the new commit index.
 * 2. A stops and B is elected. B's log holds entry 5, but its commit index is still 4.
 * 3. A read at index 4 would miss a write that the client knows to be done.
 *
 * B's first own entry commits entry 5 too, so the read waits for that.
 */
export function proposeRead(raft: Raft, role: Leader, from: number, context: Uint8Array): boolean {
  if (!role.committedOwnTerm) {
    if (role.earlyReads.length >= raft.maxPendingReads) return false
    role.earlyReads.push({ from, context })
    return true
  }
  const { committed } = raft.log
  if (role.tracker.isSingleton || isLeaseValid(raft, role)) {
    raft.answerRead(from, context, committed)
    return true
  }
  if (!role.reads.add(from, context, committed)) return false
  role.heartbeatDue = true
  return true
}

/** Called when the first entry of the term is committed: accepts the reads that waited for it. */
export function releaseEarlyReads(raft: Raft, role: Leader): void {
  const early = role.earlyReads
  if (early.length === 0) return
  role.earlyReads = []
  for (const { from, context } of early) proposeRead(raft, role, from, context)
}

export function onRoundAnswered(raft: Raft, role: Leader, pr: Progress, m: Message): void {
  const round = decodeRound(m.context)
  // Ignore repeated answers, and answers to rounds that were never sent.
  if (round <= pr.ackedRound || round > role.reads.round) return
  pr.ackedRound = round
  role.leaseBlocks.onRoundAnswered(pr.id, round)
  onRoundsChanged(raft, role)
}

/** Answers the reads that a quorum has confirmed. Called after a follower answered a round, or the voters changed. */
export function onRoundsChanged(raft: Raft, role: Leader): void {
  role.quorumRound = Math.min(role.tracker.quorumRound(), role.reads.round)
  if (role.reads.pending === 0) return
  const confirmed = role.tracker.isSingleton ? Number.POSITIVE_INFINITY : role.quorumRound
  for (const read of role.reads.takeConfirmed(confirmed)) raft.answerRead(read.from, read.context, read.index)
}

/**
 * Returns when the last heartbeat round that a quorum answered was sent, or an earlier time. For a single voter,
 * returns the current time.
 */
export function quorumAckedAt(raft: Raft, role: Leader): number | undefined {
  return role.tracker.isSingleton ? raft.now : role.reads.instantOf(role.quorumRound)
}

/** Start of the lease: `quorumAckedAt`, or undefined while the leader must not serve reads by a lease. */
export function leaseBasis(raft: Raft, role: Leader): number | undefined {
  const trusted =
    raft.config.checkQuorum && role.committedOwnTerm && role.transferee === 0 && !role.leaseBlocks.isBlocked
  return trusted ? quorumAckedAt(raft, role) : undefined
}

function isLeaseValid(raft: Raft, role: Leader): boolean {
  const { readOnly, leaseMs } = raft.config
  if (readOnly !== "leaseBased" || leaseMs === undefined || raft.now === undefined) return false
  const basis = leaseBasis(raft, role)
  return basis !== undefined && raft.now < basis + leaseMs
}
