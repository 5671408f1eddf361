/** Leader transfer (Raft thesis 3.10): the target receives the whole log first, then TimeoutNow, and campaigns at once. */
import { MessageType, makeMessage } from "./message.ts"
import type { Progress } from "./progress.ts"
import type { Raft } from "./raft.ts"
import { encodeRound } from "./readOnly.ts"
import { markDue } from "./replication.ts"
import type { Leader } from "./role.ts"

export function startTransfer(raft: Raft, role: Leader, to: number): void {
  const pr = role.tracker.get(to)
  if (pr === undefined || pr.isLearner || to === role.transferee) return
  // A new request replaces the transfer in progress; with the leader itself as target it only cancels it.
  role.transferee = 0
  if (to === raft.id) return
  role.transferee = to
  role.transferElapsed = 0
  if (pr.match === raft.log.lastIndex) sendTimeoutNow(raft, role, pr)
  else markDue(role, pr, "evenEmpty")
}

/** Called when a follower acknowledged entries: sends TimeoutNow if it is the target and has the whole log. */
export function maybeFinishTransfer(raft: Raft, role: Leader, pr: Progress): void {
  if (pr.id === role.transferee && pr.match === raft.log.lastIndex) sendTimeoutNow(raft, role, pr)
}

function sendTimeoutNow(raft: Raft, role: Leader, { id: to, runId }: Progress): void {
  const { round } = role.reads
  role.leaseBlocks.onTimeoutNowSent(to, round)
  raft.send(makeMessage({ type: MessageType.timeoutNow, to, from: raft.id, index: runId, context: encodeRound(round) }))
}
