/** Where one consumer goes on in its queue. A take changes a copy, which counts only if its transaction commits. */
import { lanesEnd, type QueueKey } from "@reefkv/format/internal"
import { keyAfter } from "./DueRows.ts"
import type { Stored } from "./QueueRows.ts"

/**
 * Messages are looked for from the first one that was found before, because a scan passes the remains of deleted ones. A message can
 * be older, since a transaction takes time to commit. Those that took longer than this are found by a look at all, at intervals.
 */
export const overlapMs = 60_000
/** How long cursors and floors are kept. A message that arrives before one of them is found after this time at the latest. */
const keptMs = 5_000
const roundsMax = 4_096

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
  /**
   * The key after the postponed message that was last taken from the lane. A postponed message comes back at its place in the order of
   * sending. If each take began there, jobs that postpone themselves until a later message is done would keep it waiting for ever.
   */
  rounds = new Map<number, QueueKey>()
  /** The last take has ended among the messages of a newer program. The next one must go on there, or it might never pass them. */
  isCut = false
  private lookedAtAllMs = 0
  private keptUntilMs = 0

  copyAt(nowMs: number): Bookmarks {
    const copy = Object.assign(new Bookmarks(), this, {
      cursors: new Map(this.cursors),
      floors: new Map(this.floors),
      turns: new Map(this.turns),
      rounds: new Map(this.rounds),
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

  /** A round of a lane ends with the first message that was not postponed. */
  noteTaken([key, { isPostponed }]: Stored): void {
    const { rounds } = this
    rounds.delete(key[1])
    if (isPostponed) rounds.set(key[1], keyAfter(key))
    const [oldest] = rounds.size > roundsMax ? rounds.keys() : []
    if (oldest !== undefined) rounds.delete(oldest)
  }

  /** A message without a lane has come back to this time. */
  rewind(dueMs: number): void {
    this.fromMs = Math.min(this.fromMs, dueMs)
    this.cursors.delete(lanesEnd)
    this.floors.delete(lanesEnd)
  }
}
