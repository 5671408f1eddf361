/**
 * What a voter has promised by answering its leader, and why that makes the leader's lease safe. One object holds the
 * promises through every change of role, through rest (rest.ts), and when a peer is replaced (`PeerStart.promises`).
 *
 * The invariant: no peer wins an election while a leader of an earlier term has a lease. A lease starts when the leader
 * sends a heartbeat round, is valid once a quorum has answered that round, and lasts at most `electionTicks - 1` ticks.
 * Every winner needs a vote from that quorum, and there are two kinds of election:
 *
 * 1. An ordinary election. For `electionTicks` after a leader's message, a voter neither votes nor campaigns, whatever
 *    its role and term have become. So the lease ends before any peer of its quorum votes.
 * 2. A transfer, in which voters do vote at once. Only a TimeoutNow of the leader starts one, and the leader has no
 *    lease until the target has answered a later round (lease.ts). With that answer the target promises to ignore the
 *    TimeoutNow. A vote that was given early is marked, and no ordinary election counts it (candidate.ts).
 *
 * The promises are not stored, so a restarted peer assumes that it has made all of them:
 *
 * - It gives no vote for `electionTicks`. A peer without a stored term counts as new, so the caller must send that
 *   peer's first messages only after the sync.
 * - It may have answered any round of its stored term. So it needs proof that a TimeoutNow was sent after the restart:
 *   its heartbeat responses carry the id of its run, and TimeoutNow returns that id. A leader of 0.12 returns none, and
 *   then a newer commit index is the only proof. Without a proof the peer still campaigns, but wins only after the old
 *   leader has answered, which ends that leader's term and lease.
 *
 * The argument assumes that the leader's clock measures the time that really passes, within the drift for which the
 * lease's length allows. A voter's clock may stand still, which only lengthens its promise.
 */
export class VoterPromises {
  /** The number of ticks for which this voter still gives no vote. */
  private quietTicks: number
  /** The term to which `round` and `restartIndex` belong. */
  private term = 0
  /** The highest heartbeat round that this voter is known to have answered. */
  private round = 0
  /** The log's last index at a restart, while a higher round may have been answered before that restart. */
  private restartIndex: number | undefined = undefined

  private readonly runId: number

  /** With `quietTicks` above 0, the peer has run before, and has stored this term and last index. */
  constructor(quietTicks: number, term: number, lastIndex: number, runId = 0) {
    this.runId = runId
    this.quietTicks = quietTicks
    if (quietTicks === 0) return
    this.term = term
    this.restartIndex = lastIndex
  }

  /** True if the voter must neither vote nor campaign, except in a transfer. */
  get withholdsVote(): boolean {
    return this.quietTicks > 0
  }

  onTick(): void {
    if (this.quietTicks > 0) this.quietTicks--
  }

  /** Counts ticks that have passed since the last message of a leader, but for which `onTick` was not called. */
  onMissedTicks(ticks: number): void {
    this.quietTicks = Math.max(0, this.quietTicks - ticks)
  }

  onLeaderMessage(quietTicks: number): void {
    this.quietTicks = quietTicks
  }

  /** By the invariant, no other lease is left when this peer has been elected. */
  onElected(): void {
    this.quietTicks = 0
  }

  onHeartbeat(term: number, round: number, commit: number): void {
    if (term !== this.term) {
      this.term = term
      this.round = 0
      this.restartIndex = undefined
    }
    if (round > this.round) this.round = round
    // A heartbeat's commit index is one that this peer has acknowledged. Above `restartIndex` it proves that the
    // heartbeat was sent after the restart, so its round is higher than every forgotten one.
    if (this.restartIndex !== undefined && commit > this.restartIndex) this.restartIndex = undefined
  }

  /** The run id for a heartbeat response, or 0 if this voter needs no proof. */
  get runIdToProve(): number {
    return this.restartIndex === undefined ? 0 : this.runId
  }

  /** Whether this voter has answered a later round than that of a TimeoutNow, which has returned `runId`. */
  hasAnsweredAfter(term: number, round: number, runId: number): "yes" | "no" | "unknown" {
    if (term !== this.term) return "no"
    if (this.round > round) return "yes"
    const isOfThisRun = runId !== 0 && runId === this.runId
    return this.restartIndex === undefined || isOfThisRun ? "no" : "unknown"
  }
}
