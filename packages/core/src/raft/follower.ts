/**
 * What a follower does with each message: appends, heartbeats and snapshots of its leader, TimeoutNow, and reads that it
 * forwards to the leader. A candidate that receives a leader's message becomes a follower first and then answers here.
 */
import { hupForTransfer } from "./candidate.ts"
import { checkMembership, isMember, sortedIds } from "./membership.ts"
import { type Message, MessageType, makeMessage } from "./message.ts"
import type { Raft } from "./raft.ts"
import { decodeRound } from "./readOnly.ts"
import type { Follower } from "./role.ts"
import { type ConfState, EntryKind, emptyBytes, noEntries, type StepRefusal } from "./types.ts"

export function stepFollower(raft: Raft, role: Follower, m: Message): StepRefusal | undefined {
  switch (m.type) {
    case MessageType.append:
    case MessageType.heartbeat:
    case MessageType.snapshot:
      if (role.leader !== m.from && role.leader !== 0) return "secondLeader"
      role.leader = m.from
      role.electionElapsed = 0
      role.lostTimeout = 0
      raft.renewVotePromise()
      if (m.type === MessageType.append) return onAppend(raft, m)
      if (m.type === MessageType.heartbeat) onHeartbeat(raft, m)
      else onSnapshot(raft, m)
      return undefined
    case MessageType.timeoutNow:
      onTimeoutNow(raft, role, m)
      return undefined
    case MessageType.transferLeader:
      // `from` is the peer that is to become leader, not the sender: forward the message with only `to` changed.
      if (role.leader !== 0) raft.send({ ...m, to: role.leader })
      return undefined
    case MessageType.readIndexResponse:
      raft.readStates.push({ index: m.index, context: m.entries[0]!.data })
      return undefined
    default:
      return undefined
  }
}

/** Raft 5.3, receiver's side of AppendEntries. */
function onAppend(raft: Raft, m: Message): StepRefusal | undefined {
  const { log } = raft
  // An old message, whose first entries are committed here. Answer with the commit index, so that the leader catches up.
  if (m.index < log.committed) {
    if (contradictsCommitted(raft, m)) return "conflictsWithCommitted"
    respondAppend(raft, m.from, log.committed)
    return undefined
  }
  if (!log.matchTerm(m.index, m.logTerm)) {
    const hint = log.findConflictByTerm(Math.min(m.index, log.lastIndex), m.logTerm)
    raft.send(
      makeMessage({
        type: MessageType.appendResponse,
        to: m.from,
        from: raft.id,
        index: m.index,
        reject: true,
        rejectHint: hint.index,
        logTerm: hint.term
      })
    )
    return undefined
  }
  const { entries } = m
  const divergence = log.findDivergence(entries)
  if (divergence < entries.length) {
    if (entries[divergence]!.index <= log.committed) return "conflictsWithCommitted"
    log.truncateAndAppend(entries, divergence)
  }
  const lastNew = m.index + entries.length
  // Do not commit beyond `lastNew`: the entries after it may differ from the leader's.
  log.commitTo(Math.min(m.commit, lastNew))
  respondAppend(raft, m.from, lastNew)
  return undefined
}

/**
 * True if an entry of the append must differ from the committed entry at its index, given that terms never decrease
 * along a log. Only a leader that was elected by peers which lost their logs sends such an append.
 */
function contradictsCommitted({ log }: Raft, m: Message): boolean {
  const committedTerm = log.term(log.committed)
  const last = m.entries[Math.min(m.entries.length, log.committed - m.index) - 1]
  return typeof committedTerm === "number" && (last?.term ?? m.logTerm) > committedTerm
}

function onHeartbeat(raft: Raft, m: Message): void {
  // `m.commit` is at most the index up to which the logs matched. This log may be shorter now, if a crash cut off its end.
  raft.log.commitTo(Math.min(m.commit, raft.log.lastIndex))
  raft.promises.onHeartbeat(raft.term, decodeRound(m.context), m.commit)
  raft.push({
    type: MessageType.heartbeatResponse,
    to: m.from,
    from: raft.id,
    term: raft.term,
    logTerm: 0,
    index: raft.promises.runIdToProve,
    commit: 0,
    commitTerm: 0,
    entries: noEntries,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context: m.context
  })
}

function onSnapshot(raft: Raft, m: Message): void {
  const snapshot = m.snapshot!
  const { log } = raft
  const { index, term, confState } = snapshot.metadata
  if (index <= log.committed) {
    respondAppend(raft, m.from, log.committed)
    return
  }
  if (log.matchTerm(index, term)) {
    // The log holds the snapshot's last entry, so it matches up to there: no snapshot is needed.
    log.commitTo(index)
    respondAppend(raft, m.from, log.committed)
    return
  }
  // Ignore an unusable snapshot without answering. After a rejection the leader would resend the snapshot at once,
  // whereas without an answer it waits for a heartbeat response.
  if (!isUsable(confState, raft.id)) return
  log.restore(snapshot)
  respondAppend(raft, m.from, log.lastIndex)
}

/** False if the snapshot's membership is invalid or does not contain this peer: installing it would cut the peer off. */
function isUsable(c: ConfState, id: number): boolean {
  if (!isMember(c, id)) return false
  return (
    checkMembership({
      voters: sortedIds(c.voters),
      learners: sortedIds(c.learners),
      votersOutgoing: sortedIds(c.votersOutgoing),
      learnersNext: sortedIds(c.learnersNext),
      autoLeave: c.autoLeave
    }) === undefined
  )
}

function onTimeoutNow(raft: Raft, role: Follower, m: Message): void {
  if (role.leader !== 0 && role.leader !== m.from) return
  // Ignore a TimeoutNow that a later heartbeat round has overtaken: the leader may have ended the transfer, and be
  // using its lease again. See promises.ts.
  const round = m.context.length > 0 ? decodeRound(m.context) : Number.POSITIVE_INFINITY
  const isOvertaken = raft.promises.hasAnsweredAfter(raft.term, round, m.index)
  if (isOvertaken === "yes") return
  hupForTransfer(raft, { awaitedId: isOvertaken === "unknown" ? m.from : 0 })
}

/** Forwards a read of this peer to the leader; false if the leader is unknown. */
export function forwardRead(raft: Raft, role: Follower, context: Uint8Array): boolean {
  if (role.leader === 0) return false
  const entries = [{ kind: EntryKind.normal, term: 0, index: 0, data: context }]
  raft.send(makeMessage({ type: MessageType.readIndex, to: role.leader, from: raft.id, entries }))
  return true
}

function respondAppend(raft: Raft, to: number, index: number): void {
  raft.push({
    type: MessageType.appendResponse,
    to,
    from: raft.id,
    term: raft.term,
    logTerm: 0,
    index,
    commit: 0,
    commitTerm: 0,
    entries: noEntries,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context: emptyBytes
  })
}
