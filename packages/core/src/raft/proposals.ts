/** A leader's proposals: data, membership changes, and the entry that leaves a joint configuration. */
import { changeMembership, wantsLeaveJoint } from "./confChange.ts"
import { isJoint } from "./membership.ts"
import type { Raft } from "./raft.ts"
import { markAllDue } from "./replication.ts"
import type { Leader } from "./role.ts"
import {
  type ConfChangeV2,
  type Entry,
  EntryKind,
  emptyBytes,
  type ProposeRefusal,
  type ProposeResult
} from "./types.ts"

export function propose(raft: Raft, role: Leader, data: Uint8Array): ProposeResult {
  const refusal = checkProposal(raft, role, data)
  if (refusal !== undefined) return { ok: false, reason: refusal }
  return { ok: true, index: appendEntry(raft, role, EntryKind.normal, data), term: raft.term }
}

export function proposeConfChange(raft: Raft, role: Leader, data: Uint8Array, cc: ConfChangeV2): ProposeResult {
  const refusal = checkProposal(raft, role, data) ?? checkConfChange(raft, role, cc)
  if (refusal !== undefined) return { ok: false, reason: refusal }
  const index = appendEntry(raft, role, EntryKind.confChangeV2, data)
  role.pendingConfIndex = index
  return { ok: true, index, term: raft.term }
}

function checkProposal(raft: Raft, role: Leader, data: Uint8Array): ProposeRefusal | undefined {
  if (role.transferee !== 0) return "transferring"
  // Accept a proposal larger than the bound if no other bytes are uncommitted; otherwise it could never be proposed.
  if (role.uncommittedBytes > 0 && data.length > 0) {
    if (role.uncommittedBytes + data.length > raft.config.maxUncommittedBytes) return "tooManyUncommitted"
  }
  return undefined
}

/**
 * A leader may propose a membership change only after it has applied the previous change (script
 * confchange_one_at_a_time.txt):
 *
 * 1. Voters are A, B and C. Leader A appends "add D", sends it to B and is isolated.
 * 2. B leads with "add D" in its log, not committed. Suppose that B appends "remove A" at once and commits both with C.
 * 3. B has applied both changes: its voters are B, C and D, and B and D are a majority.
 * 4. C has applied neither: its voters are A, B and C, and C and A are a majority. Two leaders can win the same term.
 *
 * So a new leader treats the last entry of its log as a change (`pendingConfIndex`). As a second guard, it also waits
 * until it has committed an entry of its own term. The Raft thesis needs that guard, because in its algorithm a
 * membership takes effect before it is committed (4.1, erratum of 2015).
 */
function checkConfChange(raft: Raft, role: Leader, cc: ConfChangeV2): ProposeRefusal | undefined {
  if (!role.committedOwnTerm) return "termNotCommitted"
  if (role.pendingConfIndex > raft.log.applied) return "pendingConfChange"
  const joint = isJoint(raft.confState)
  if (joint !== wantsLeaveJoint(cc)) return joint ? "inJoint" : "notInJoint"
  return changeMembership(raft.confState, cc).ok ? undefined : "invalidConfChange"
}

/** Appends an entry to the leader's log and returns its index. */
export function appendEntry(raft: Raft, role: Leader, kind: number, data: Uint8Array): number {
  const index = raft.log.lastIndex + 1
  raft.log.append({ kind, term: raft.term, index, data })
  role.uncommittedBytes += data.length
  markAllDue(role, "ifEntries")
  return index
}

/** Called when committed entries are handed to the state machine: their bytes no longer count as uncommitted. */
export function onCommittedHanded(role: Leader, entries: ReadonlyArray<Entry>): void {
  let bytes = 0
  for (let i = 0; i < entries.length; i++) bytes += entries[i]!.data.length
  // Entries of earlier terms were not counted, so the difference may be negative.
  role.uncommittedBytes = Math.max(0, role.uncommittedBytes - bytes)
}

/** Proposes to leave a joint configuration with `autoLeave`, once the change that entered it is applied. */
export function maybeAutoLeave(raft: Raft, role: Leader): void {
  if (!raft.confState.autoLeave || role.pendingConfIndex > raft.log.applied || role.transferee !== 0) return
  role.pendingConfIndex = appendEntry(raft, role, EntryKind.confChangeV2, emptyBytes)
}
