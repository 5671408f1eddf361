/**
 * What a leader knows about a peer that needs a snapshot, from the first attempt until the peer has caught up with the log.
 *
 *     sending ─▶ replaying ─▶ (no record)
 *       ▲  │         │
 *       │  ▼         │
 *      failed ◀──────┘
 *
 * While `sending` and `replaying`, log GC keeps the entries that the peer needs next, up to a bound (workers/logGc.ts). If the
 * writes exceed that bound, the attempt has failed, and the next one waits.
 */
import type { PeerId, RegionId } from "@reefkv/wire"
import { doubledMs } from "@reefkv/wire"
import { slowTransferMs, type Transfer } from "../workers/snapshot/Transfer.ts"

/**
 * After this many failures, an attempt counts as progress only once it has sent more bytes than every earlier attempt.
 */
const freeFailures = 3
/** The pause between attempts that have kept failing for `slowTransferMs`. Earlier failures are retried at once. */
const retryPauseMs = 2_000
/**
 * The longest pause after an attempt was outrun, which means that the log was truncated before the peer had caught up.
 */
const outrunPauseMsMax = 10 * 60_000

export class CatchUp {
  readonly regionId: RegionId
  readonly peerId: PeerId
  /** The leader's term. The record is invalid in any other term. */
  readonly term: number
  phase: "sending" | "replaying" | "failed" = "sending"
  /** The current or last attempt. */
  transfer: Transfer
  /**
   * The index after which the peer needs entries. In phase `failed`, it is instead the index that the peer must reach
   * to no longer need a snapshot.
   */
  private reached = 0
  progressMs: number
  /** When the peer last received anything, even if it made no progress. */
  activeMs: number
  failures = 0
  /** The reason of the last failure. */
  failure = ""
  /** The number of attempts that failed because writes filled the log faster than the peer caught up. */
  outruns = 0
  private seenBytes = 0
  private furthestBytes = 0
  private firstFailureMs: number | undefined
  private pausedUntilMs = 0
  /**
   * The leader's last write, tracked only during the pause after an outrun attempt. If no further write follows within
   * `quietMs`, the pause ends early.
   */
  private lastWrite: { index: number; atMs: number; readonly quietMs: number } | undefined
  /** While `replaying`: the index that the peer is to reach next, and when it was chosen. */
  private round: { readonly index: number; readonly startedMs: number } | undefined

  constructor(regionId: RegionId, peerId: PeerId, term: number, transfer: Transfer) {
    this.regionId = regionId
    this.peerId = peerId
    this.term = term
    this.transfer = transfer
    this.progressMs = transfer.startedMs
    this.activeMs = transfer.startedMs
  }

  /** The peer needs the entries after this index. Undefined if it needs another snapshot anyway. */
  get neededIndex(): number | undefined {
    return this.phase === "failed" ? undefined : Math.max(this.transfer.index, this.reached)
  }
  get isPaused(): boolean {
    return this.transfer.nowMs() < this.pausedUntilMs
  }

  onAttempt(transfer: Transfer): void {
    this.phase = "sending"
    this.transfer = transfer
    this.activeMs = transfer.startedMs
    this.seenBytes = 0
    this.round = undefined
    this.lastWrite = undefined
  }

  /** Records the bytes that the worker has sent since the last call. */
  countSentBytes(nowMs: number): void {
    const { sentBytes } = this.transfer
    if (sentBytes > (this.failures < freeFailures ? this.seenBytes : this.furthestBytes)) this.progressMs = nowMs
    if (sentBytes > this.seenBytes) this.activeMs = nowMs
    this.seenBytes = sentBytes
    this.furthestBytes = Math.max(this.furthestBytes, sentBytes)
  }

  onArrived(nowMs: number): void {
    this.countSentBytes(nowMs)
    if (this.phase === "sending") this.phase = "replaying"
  }

  onFailed(reason: string, nowMs: number): void {
    if (this.phase === "failed") return
    this.countSentBytes(nowMs)
    this.phase = "failed"
    this.failure = reason
    this.failures++
    this.firstFailureMs ??= nowMs
    if (nowMs - this.firstFailureMs >= slowTransferMs) this.pausedUntilMs = nowMs + retryPauseMs
  }

  /**
   * Fails the attempt because the log is about to be truncated up to `index`, past the entries that the peer needs. The
   * pause before the next attempt is as long as the failed attempt took, and doubles with each further outrun.
   */
  onOutrun(reason: string, index: number, nowMs: number): void {
    this.onFailed(reason, nowMs)
    const attemptMs = nowMs - this.transfer.startedMs
    this.reached = index
    this.pausedUntilMs = nowMs + doubledMs(attemptMs, this.outruns++, outrunPauseMsMax)
    this.lastWrite = { index, atMs: nowMs, quietMs: Math.min(attemptMs, slowTransferMs) }
  }

  /**
   * Ends the pause after an outrun early if the writes have stopped. They stop, for example, if the region needs this
   * peer for its quorum.
   */
  watchWrites(lastWriteIndex: number, nowMs: number): void {
    const { lastWrite } = this
    if (lastWrite === undefined) return
    if (lastWriteIndex > lastWrite.index) {
      lastWrite.index = lastWriteIndex
      lastWrite.atMs = nowMs
    } else if (nowMs - lastWrite.atMs >= lastWrite.quietMs) this.pausedUntilMs = 0
  }

  /**
   * Records the peer's match index. Call it only while the leader's log has the entry after `match`. Returns true if
   * the peer has caught up: it took at most `roundMs` to receive all entries that the leader had applied at the start
   * of the round. Source: Raft thesis, 4.2.1.
   */
  onMatch(match: number, appliedIndex: number, roundMs: number, nowMs: number): boolean {
    if (match < this.reached) return false
    if (match > this.reached) {
      this.progressMs = nowMs
      this.activeMs = nowMs
    }
    this.reached = match
    // This also ends the phase `failed`, because a snapshot can arrive although its sender saw a failure.
    this.phase = "replaying"
    const { round } = this
    if (match >= appliedIndex) return true
    if (round !== undefined && match < round.index) return false
    this.round = { index: appliedIndex, startedMs: nowMs }
    return round !== undefined && nowMs - round.startedMs <= roundMs
  }
}
