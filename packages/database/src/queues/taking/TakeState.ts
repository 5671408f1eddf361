/**
 * Owns what a consumer remembers between its takes: the heads of the lanes, the position in the promotions, and the
 * lanes that wait for `Promoter`. A take is the transaction in which a consumer deletes finished messages and leases the
 * next ones (Taker.ts). Other code gets a read-only view of the heads, and reports to this class.
 *
 * Invariant: no position passes a message that the consumer has yet to take. An attempt can fail, so it may only move
 * positions back, or forward to what its snapshot shows. What it has passed is collected in a `Progress`, and applied
 * after the commit. The cost of a failed attempt is that the next one reads the same rows again.
 *
 * A consumer runs one take at a time, in these steps.
 *
 * Before the transaction, so that its snapshot has every commit that the heads know of:
 *  1. `onChanges` adds the commits that `QueueWatch` has reported.
 *  2. `prepare` waits briefly, if the previous take has found an unmoved message of a higher priority. It then raises
 *     the limits of the lanes whose moves have committed, and unblocks the groups of finished jobs.
 *  3. In a backlog, `EndedLeases` moves lost jobs to the front.
 *
 * In each attempt of the transaction:
 *  4. The first read gets the pause row, the finished messages and the new locators. `onSnapshot` starts a look-back.
 *  5. After a conflict, `Rivals` decides whether to skip messages.
 *  6. The full scan continues, and the finished messages are deleted, which frees their slots for step 8.
 *  7. `Promotions.handle` moves each due message into its lane, or calls `onUnmoved`, which limits that lane. If a due
 *     promotion is left unread, the take chooses nothing, because it could overtake that message.
 *  8. `Dequeue.choose` chooses messages, and the take writes their leases.
 *
 * After the commit:
 *  9. `onCommit` advances the positions, and starts the moves. They run concurrently with the next takes.
 * 10. The jobs start, and `QueueWatch.next` waits until there is a reason for another take.
 */
import { firstLaneAt, laneOf, lanesEnd, priorityStep, queueMsOf } from "../../format/lanes.ts"
import type { QueueKey } from "../../format/messages.ts"
import { type DueRows, promotionAt } from "../stored/DueRows.ts"
import { keyAt } from "../stored/keyOrder.ts"
import type { Stored } from "../stored/QueueRows.ts"
import type { Dequeue } from "./dequeue.ts"
import { Heads, type HeadsView } from "./Heads.ts"
import { Promoter, type PromoterOptions } from "./Promoter.ts"
import type { PromotionScanner } from "./PromotionScanner.ts"

/**
 * `moveWaitMs` is how long lower priorities wait for a due message to be moved into its lane. After such a wait has
 * timed out, they do not wait for any move during `afterSlowMoveMs`.
 */
const moveWaitMs = 500
const afterSlowMoveMs = 10_000

/** What the watch has reported since the last take. */
export interface Changes {
  /** The first new key of each lane. The entry of `lanesEnd` is that of the plain lane. */
  readonly added: Map<number, QueueKey>
  /** The lanes whose groups may have a free slot. Undefined stands for all lanes. */
  readonly freed: Set<number | undefined>
  /** True if changes of the lanes were missed. */
  hasGap: boolean
}

/** What one attempt of a take has passed. */
export interface Progress {
  /** The time of the first promotion that must be read again, and the key at which an unfinished scan continues. */
  promotions?: { readonly leftMs: number; readonly resumeAt: QueueKey | undefined }
  /** The ends of the leases that committed after they had ended. Their promotions must be read. */
  readonly lateLeasesMs: Array<number>
  choice?: Pick<Dequeue, "advanceHeads" | "chosen" | "isCut" | "isFull" | "strays" | "unmoved">
}

export class TakeState {
  private readonly options: PromoterOptions
  private readonly ownHeads = new Heads()
  private readonly promoter: Promoter
  /**
   * The key at which a scan of promotions continues that was too long for one take. A look-back does not restart such a
   * scan, because the scan might then never end.
   */
  private resumeAt: QueueKey | undefined
  private waitsForMovesFromMs = 0
  private isWaitWanted = false
  private hasWaited = false
  private lastChoice = { isFull: false, isCut: false, isIdle: false, takenMs: Number.NEGATIVE_INFINITY }

  constructor(options: PromoterOptions) {
    this.options = options
    this.promoter = new Promoter(options)
  }

  get heads(): HeadsView {
    return this.ownHeads
  }

  get moves(): Pick<Promoter, "isFull" | "limitMsOf"> {
    return this.promoter
  }

  /** The cache of the lanes of unmoved messages. It only saves reads, so any step may add to it. */
  get laneCache(): Pick<PromotionScanner, "cachedLane" | "remember"> {
    return this.promoter.scanner
  }

  /** How the last committed choice has ended, and when a message was last taken. */
  get last(): Readonly<TakeState["lastChoice"]> {
    return this.lastChoice
  }

  /** The key from which promotions have yet to be read. */
  get firstPromotion(): QueueKey {
    return this.resumeAt ?? promotionAt(this.ownHeads.promotionsFromMs)
  }

  /** Step 1. It must not run during a take, which might not see a reported commit, and would move a head past it. */
  onChanges({ added, freed, hasGap }: Changes): void {
    const heads = this.ownHeads
    for (const key of added.values()) heads.add(key)
    // A new plain message can come from a transaction that began before the last take. That transaction may also have
    // sent higher priorities, which the watch of the lanes has not reported yet.
    const [, timeMs, sent] = added.get(lanesEnd) ?? []
    if (sent !== undefined && timeMs === queueMsOf(sent) && sent < (heads.sentSince ?? 0n)) heads.sentSince = sent
    for (const lane of freed) heads.unblock(lane)
    if (hasGap) heads.beginFullScan()
  }

  /** Makes the next takes scan all lanes. Like `onChanges`, it must not run during a take. */
  rescan(): void {
    this.ownHeads.beginFullScan()
  }

  /** Step 2. */
  async prepare(finished: ReadonlyArray<Stored>): Promise<void> {
    const heads = this.ownHeads
    await this.awaitMoves()
    // Activate each lane at its current head. Messages that were moved before the head are found through the lane's
    // front row.
    for (const lane of this.promoter.settle()) heads.add(heads.headOf(lane))
    if (heads.blocked.size > 0) for (const [, message] of finished) heads.unblock(laneOf(message))
  }

  /** Step 4. `sent` has the keys of the messages that were sent since the last take. */
  onSnapshot(timestamp: bigint, sent: ReadonlyArray<QueueKey>): void {
    const heads = this.ownHeads
    // Add the newly sent lane messages now, because the watch may report them only after this take.
    for (const key of sent) if (key[1] < lanesEnd) heads.add(key)
    heads.timestamp = timestamp
    heads.sentSince = timestamp
    if (!this.lastChoice.isCut) heads.lookBack(queueMsOf(timestamp))
  }

  /** Step 6. */
  continueFullScan(due: DueRows): Promise<void> {
    return this.ownHeads.continueFullScan(due)
  }

  /** Makes the consumer read again from this key. */
  rewind(key: QueueKey): void {
    this.ownHeads.rewind(key)
  }

  /** Records that a message of this lane is due, but is not yet in the lane in the attempt's snapshot. */
  onUnmoved(lane: number, dueMs: number): void {
    this.promoter.add(lane, dueMs)
  }

  /** Records that the attempt has found a group that a message holds back. */
  onHeldGroup(): void {
    this.ownHeads.hasMetHold = true
  }

  /**
   * The end of step 7. Returns true if the take has found a due message that is not in its lane yet, and would choose one
   * of a lower priority instead. The take must then choose nothing, and the next `prepare` waits for the move.
   */
  yieldsToMoves(): boolean {
    const mayWait = !this.hasWaited && this.options.clock.nowMs() >= this.waitsForMovesFromMs
    const hasLower = (lane: number): boolean => this.ownHeads.next(firstLaneAt(lane) + priorityStep) < lanesEnd
    this.isWaitWanted = mayWait && [...this.promoter.newLanes.keys()].some(hasLower)
    return this.isWaitWanted
  }

  /** Step 9. `nowMs` is the time of the committed attempt. */
  onCommit({ choice, lateLeasesMs, promotions }: Progress, nowMs: number): void {
    const heads = this.ownHeads
    if (promotions !== undefined) {
      const { leftMs, resumeAt } = promotions
      heads.promotionsFromMs = this.resumeAt === undefined ? leftMs : Math.min(leftMs, heads.promotionsFromMs)
      this.resumeAt = resumeAt
    }
    for (const endMs of lateLeasesMs) heads.add(keyAt(endMs))
    if (choice !== undefined) {
      const { chosen, isCut, isFull, strays, unmoved } = choice
      for (const [key, lane] of unmoved) this.promoter.add(lane, key[1])
      choice.advanceHeads(heads)
      for (const [, message] of strays) heads.rewind(keyAt(laneOf(message)))
      heads.promotionsFromMs = Math.min(heads.promotionsFromMs, nowMs)
      const takenMs = chosen.length > 0 ? nowMs : this.lastChoice.takenMs
      this.lastChoice = { isCut, isFull, isIdle: !isFull && chosen.length === 0, takenMs }
    }
    this.promoter.startMoves()
  }

  /** Ends the running moves. Must be called after the last take. */
  end(closing: AbortSignal): Promise<void> {
    return this.promoter.end(closing)
  }

  /** The wait is short and rare, so that the senders of a busy group cannot block the lower priorities. */
  private async awaitMoves(): Promise<void> {
    const { clock, stopped } = this.options
    this.hasWaited = this.isWaitWanted
    this.isWaitWanted = false
    if (!this.hasWaited) return
    const moved = new AbortController()
    void Promise.all(this.promoter.newLanes.values()).then(() => moved.abort(null))
    await clock.pause(moveWaitMs, AbortSignal.any([moved.signal, stopped]))
    if (!moved.signal.aborted) this.waitsForMovesFromMs = clock.nowMs() + afterSlowMoveMs
  }
}
