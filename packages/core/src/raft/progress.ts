/**
 * The leader's view of one member. States (after etcd-io/raft `tracker/progress.go`):
 *
 * - probe: the leader does not know where the logs match. The leader sends one append with entries and waits for a
 *   response to it or to a heartbeat.
 * - replicate: the logs match. The leader sends new entries without waiting, up to the limits of `inflights`.
 * - snapshot: the entries that the member needs are compacted. The leader sends no appends until the snapshot is
 *   reported or the member's response shows that it has caught up.
 *
 * Changed by append and heartbeat responses, and by reports about snapshots and unreachable peers.
 */
import { fail } from "./assert.ts"
import { Inflights } from "./inflights.ts"
import type { ProgressState, ProgressStatus } from "./types.ts"

export interface InflightLimits {
  readonly maxInflightMessages: number
  readonly maxInflightBytes: number
}

/** What the next Ready sends to this member: nothing, new entries if there are any, or an append even without entries. */
export type AppendDue = "no" | "ifEntries" | "evenEmpty"

export class Progress {
  readonly id: number
  /** The member's log is durable and equal to the leader's up to this index. Never falls during one leadership. */
  match: number
  /** Index of the next entry to send; above `match`. Falls when the follower rejects an append. */
  next: number
  state: ProgressState = "probe"
  /**
   * True if appends are paused. In state probe, an append awaits its response. In state replicate, `inflights` was full
   * after the last append.
   */
  appendPaused = false
  /** In state snapshot, the index of the snapshot that was sent. 0 in the other states. */
  pendingSnapshot = 0
  /**
   * The index of a snapshot that the member has received but not acknowledged, because it is still applying it.
   * Otherwise 0.
   */
  arrivedSnapshot = 0
  /** True if a message of this member was received since the last quorum check. */
  recentActive: boolean
  isLearner: boolean
  /** The highest commit index sent to this member; falls when the message that carried it may be lost. */
  sentCommit = 0
  /** The latest heartbeat round that this member answered in this term; 0 for none. */
  ackedRound = 0
  /** The run id in this member's last heartbeat response, for a TimeoutNow (promises.ts). */
  runId = 0
  due: AppendDue = "no"
  readonly inflights: Inflights

  constructor(id: number, next: number, isLearner: boolean, recentActive: boolean, limits: InflightLimits) {
    this.id = id
    this.match = 0
    this.next = next
    this.isLearner = isLearner
    this.recentActive = recentActive
    this.inflights = new Inflights(limits.maxInflightMessages, limits.maxInflightBytes)
  }

  /** True when no append may be sent now. */
  get isPaused(): boolean {
    return this.state === "snapshot" || this.appendPaused
  }

  becomeProbe(): void {
    // After a successful snapshot the follower has everything up to its index, even if its append response was lost.
    const next = this.state === "snapshot" ? Math.max(this.match, this.pendingSnapshot) + 1 : this.match + 1
    this.enter("probe")
    this.next = next
    this.sentCommit = Math.min(this.sentCommit, next - 1)
  }

  becomeReplicate(): void {
    this.enter("replicate")
    this.next = this.match + 1
  }

  becomeSnapshot(snapshotIndex: number): void {
    this.enter("snapshot")
    this.pendingSnapshot = snapshotIndex
    this.next = snapshotIndex + 1
    this.sentCommit = snapshotIndex
  }

  /** Called after an append with `count` entries was sent. */
  sentEntries(count: number, bytes: number): void {
    if (this.state === "replicate") {
      if (count > 0) {
        this.next += count
        this.inflights.add(this.next - 1, bytes)
      }
      this.appendPaused = this.inflights.isFull()
    } else if (this.state === "probe") {
      if (count > 0) this.appendPaused = true
    } else fail(`peer ${this.id} is sent an append in state ${this.state}`)
  }

  /** True if an empty append with this commit index would let the member commit more entries. */
  canBumpCommit(commit: number): boolean {
    return commit > this.sentCommit && this.sentCommit < this.next - 1
  }

  /** Records that the member acknowledged all entries up to `index`. Returns false if that was already known. */
  maybeUpdate(index: number): boolean {
    if (index <= this.match) return false
    this.match = index
    if (this.next <= index) this.next = index + 1
    this.appendPaused = false
    this.arrivedSnapshot = 0
    return true
  }

  /**
   * Moves `next` back after the member rejected an append whose previous entry was `rejected`. The member's log may
   * match up to `matchHint`. Returns false if the rejection is outdated: in state replicate, the member has since
   * acknowledged that index; in state probe, the last probe was at another index.
   */
  maybeDecreaseTo(rejected: number, matchHint: number): boolean {
    if (this.state === "replicate") {
      if (rejected <= this.match) return false
      this.next = this.match + 1
    } else {
      if (this.next - 1 !== rejected) return false
      this.next = Math.max(Math.min(rejected, matchHint + 1), this.match + 1)
      this.appendPaused = false
      this.arrivedSnapshot = 0
    }
    this.sentCommit = Math.min(this.sentCommit, this.next - 1)
    return true
  }

  status(): ProgressStatus {
    return {
      match: this.match,
      next: this.next,
      state: this.state,
      paused: this.isPaused,
      recentActive: this.recentActive,
      isLearner: this.isLearner,
      pendingSnapshot: this.pendingSnapshot,
      arrivedSnapshot: this.arrivedSnapshot,
      inflightMessages: this.inflights.count,
      inflightBytes: this.inflights.bytes,
      sentCommit: this.sentCommit
    }
  }

  private enter(state: ProgressState): void {
    this.state = state
    this.appendPaused = false
    this.pendingSnapshot = 0
    this.arrivedSnapshot = 0
    this.inflights.reset()
  }
}
