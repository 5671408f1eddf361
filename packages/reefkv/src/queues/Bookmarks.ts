/** Where one consumer goes on in its queue. A take changes a copy, which counts only if its transaction commits. */
import { lanesEnd, type QueueKey } from "@reefkv/format/internal"

/**
 * Messages are looked for from the first one that was found before, because a scan passes the remains of deleted ones. A message can
 * be older, since a transaction takes time to commit. Those that took longer than this are found by a look at all, at intervals.
 */
export const overlapMs = 60_000
/** How long cursors and floors are kept. A message that arrives before one of them is found after this time at the latest. */
const keptMs = 5_000

/** The maps are by lane. `lanesEnd` stands for the messages without a lane. */
export class Bookmarks {
  /** Where the messages without a lane begin, with the overlap. */
  fromMs = lanesEnd
  /**
   * In a backlog, a consumer goes on after its last message. So it does not pass the remains of deleted messages each time, and does
   * not meet the consumers that it has jumped over.
   */
  cursors = new Map<number, QueueKey>()
  /** The keys that were seen after the cursor of the messages without a lane. To get them costs less than a scan. */
  ahead: ReadonlyArray<QueueKey> = []
  /** All messages of the lane before this key need a newer program. */
  floors = new Map<number, QueueKey>()
  /** By the first lane of a priority: the lane from which its groups have their next turn. */
  turns = new Map<number, number>()
  /** The last take has ended among the messages of a newer program. The next one must go on there, or it might never pass them. */
  isCut = false
  private lookedAtAllMs = 0
  private keptUntilMs = 0

  copyAt(nowMs: number): Bookmarks {
    const copy = Object.assign(new Bookmarks(), this, {
      cursors: new Map(this.cursors),
      floors: new Map(this.floors),
      turns: new Map(this.turns),
      isCut: false
    })
    if (this.isCut || nowMs < this.keptUntilMs) return copy
    copy.cursors.clear()
    copy.floors.clear()
    copy.keptUntilMs = nowMs + keptMs
    if (nowMs - this.lookedAtAllMs > overlapMs) {
      copy.fromMs = lanesEnd
      copy.lookedAtAllMs = nowMs
    }
    return copy
  }

  /** A message without a lane has come back to this time. */
  rewind(dueMs: number): void {
    this.fromMs = Math.min(this.fromMs, dueMs)
    this.cursors.delete(lanesEnd)
    this.floors.delete(lanesEnd)
  }
}
