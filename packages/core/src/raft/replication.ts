/**
 * Replication by the leader: appends, snapshots, and the commit index that results from the acknowledgements.
 *
 * Proposals and responses do not send appends. They mark members as due, and `flushAppends` sends once per Ready. So ten
 * proposals and ten acknowledgements between two Readies cost one append per follower.
 */
import { fail } from "./assert.ts"
import { releaseEarlyReads } from "./leaderReads.ts"
import { type Message, MessageType, makeMessage } from "./message.ts"
import type { Progress } from "./progress.ts"
import type { Raft } from "./raft.ts"
import type { Leader } from "./role.ts"
import { type Entry, emptyBytes, entryBytes, noEntries } from "./types.ts"

/** Returns true if the response raised the follower's match index or confirmed a probe. */
export function onAppendAccepted(raft: Raft, role: Leader, pr: Progress, index: number): boolean {
  const { log } = raft
  // A response can confirm a probe without raising `match`, but only if it reaches the probed index. A lower index
  // proves nothing: peers answer appends of an earlier term with index 0, and this peer may have sent such an append.
  const confirms = pr.state === "probe" && pr.match === index && pr.next <= index + 1
  if (!pr.maybeUpdate(index) && !confirms) return false
  if (pr.state === "replicate") pr.inflights.freeTo(index)
  else if (pr.state === "probe") pr.becomeReplicate()
  else if (pr.match + 1 >= log.firstIndex) {
    // The follower has caught up without its snapshot, or before the snapshot was reported. This log has the entries
    // that it needs next.
    pr.becomeProbe()
    pr.becomeReplicate()
  }
  if (maybeCommit(raft, role)) broadcastCommit(raft, role)
  if (pr.canBumpCommit(log.committed) && mayBumpCommit(raft, role)) markDue(role, pr, "evenEmpty")
  else markDue(role, pr, "ifEntries")
  return true
}

export function onAppendRefused(raft: Raft, role: Leader, pr: Progress, m: Message): void {
  // The follower's hint is its last entry that may match, judging by terms. This log may rule out more entries.
  const hint = m.logTerm > 0 ? raft.log.findConflictByTerm(m.rejectHint, m.logTerm).index : m.rejectHint
  if (!pr.maybeDecreaseTo(m.index, hint)) return
  if (pr.state === "replicate") pr.becomeProbe()
  markDue(role, pr, "evenEmpty")
}

/** Commits the last entry that is durable on a quorum, if it is of the current term. Raft 5.3, 5.4.2. */
export function maybeCommit(raft: Raft, role: Leader): boolean {
  const { log } = raft
  const index = role.tracker.committedIndex()
  if (index <= log.committed || log.term(index) !== raft.term) return false
  log.commitTo(index)
  if (!role.committedOwnTerm) {
    role.committedOwnTerm = true
    releaseEarlyReads(raft, role)
  }
  return true
}

/** Called when the leader's own entries are durable: only now do they count for the commit index. */
export function onOwnDurable(raft: Raft, role: Leader): void {
  const self = role.tracker.get(raft.id)
  if (self === undefined || !self.maybeUpdate(raft.log.stable)) return
  if (maybeCommit(raft, role)) broadcastCommit(raft, role)
}

/**
 * True if a new commit index is sent at once, in an empty append if need be. Always true for a membership change: a
 * removed leader steps down when it applies the change, and sends nothing afterwards.
 */
function mayBumpCommit(raft: Raft, role: Leader): boolean {
  return !raft.config.skipBroadcastCommit || role.pendingConfIndex > raft.log.applied
}

function broadcastCommit(raft: Raft, role: Leader): void {
  markAllDue(role, mayBumpCommit(raft, role) ? "evenEmpty" : "ifEntries")
}

/** A follower answered a heartbeat: it is reachable, so send it the entries it lacks. */
export function onFollowerAlive(raft: Raft, role: Leader, pr: Progress): void {
  pr.appendPaused = false
  if (pr.match < raft.log.lastIndex || pr.state === "probe") markDue(role, pr, "evenEmpty")
}

/**
 * Sends the commit index to all members that could commit more entries with it. Needed with `skipBroadcastCommit` only.
 */
export function sendCommit(raft: Raft, role: Leader): void {
  for (const pr of role.tracker.peers) {
    if (pr.canBumpCommit(raft.log.committed)) markDue(role, pr, "evenEmpty")
  }
}

export function markDue(role: Leader, pr: Progress, due: "ifEntries" | "evenEmpty"): void {
  role.appendsDue = true
  if (pr.due !== "evenEmpty") pr.due = due
}

export function markAllDue(role: Leader, due: "ifEntries" | "evenEmpty"): void {
  role.appendsDue = true
  for (const pr of role.tracker.peers) if (pr.due !== "evenEmpty") pr.due = due
}

/** Sends appends to all members that are due. Called once per Ready. */
export function flushAppends(raft: Raft, role: Leader): void {
  role.appendsDue = false
  for (const pr of role.tracker.peers) {
    // A paused member stays due: its next response makes the leader call this again.
    if (pr.due === "no" || pr.isPaused) continue
    const evenEmpty = pr.due === "evenEmpty"
    pr.due = "no"
    if (!maybeSendAppend(raft, pr, evenEmpty)) continue
    // Stops when `inflights` is full, a probe was sent, or no entries are left.
    while (maybeSendAppend(raft, pr, false));
  }
}

/** Sends one append, or a snapshot if the entries are compacted. Returns false if it sent nothing. */
function maybeSendAppend(raft: Raft, pr: Progress, evenEmpty: boolean): boolean {
  if (pr.isPaused) return false
  const { log } = raft
  const prevIndex = pr.next - 1
  let entries: ReadonlyArray<Entry> = noEntries
  if (pr.next <= log.lastIndex && !(pr.state === "replicate" && pr.inflights.isFull())) {
    const read = log.slice(pr.next, log.lastIndex + 1, raft.config.maxEntriesBytesPerMessage)
    if (read === "compacted") return sendSnapshot(raft, pr)
    // The storage is still loading the entries: try again after the next heartbeat answer.
    if (read === "unavailable") return false
    entries = read
  }
  if (entries.length === 0 && !evenEmpty) return false
  const prevTerm = log.term(prevIndex)
  if (typeof prevTerm === "string") return sendSnapshot(raft, pr)
  raft.push({
    type: MessageType.append,
    to: pr.id,
    from: raft.id,
    term: raft.term,
    logTerm: prevTerm,
    index: prevIndex,
    commit: log.committed,
    commitTerm: 0,
    entries,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context: emptyBytes
  })
  let bytes = 0
  for (let i = 0; i < entries.length; i++) bytes += entryBytes(entries[i]!)
  pr.sentEntries(entries.length, bytes)
  pr.sentCommit = log.committed
  return true
}

function sendSnapshot(raft: Raft, pr: Progress): boolean {
  // Do not make a snapshot for a peer that does not answer.
  if (!pr.recentActive) return false
  const snapshot = raft.storage.snapshot(pr.id)
  if (snapshot === "temporarilyUnavailable") return false
  const { index } = snapshot.metadata
  if (index === 0) fail(`storage made a snapshot at ${index} for peer ${pr.id}`)
  raft.send(makeMessage({ type: MessageType.snapshot, to: pr.id, from: raft.id, snapshot }))
  pr.becomeSnapshot(index)
  return true
}

/** The transport could not reach the follower: appends that are not acknowledged may be lost, so probe again. */
export function onUnreachable(pr: Progress): void {
  if (pr.state === "replicate") pr.becomeProbe()
}

/**
 * The snapshot was received, or failed. The next append waits for the follower's append response or a heartbeat answer: the
 * follower may still be installing the snapshot.
 */
export function onSnapshotReported(pr: Progress, ok: boolean): void {
  if (pr.state !== "snapshot") return
  if (!ok) pr.pendingSnapshot = 0
  const arrived = pr.pendingSnapshot
  pr.becomeProbe()
  pr.appendPaused = true
  pr.arrivedSnapshot = arrived
}
