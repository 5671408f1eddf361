/**
 * The part of a consumer's take that handles due promotions, the rows that mark when a message becomes due. It moves
 * retries, messages with ended leases and messages that have only a priority into their lanes, because these moves
 * write no tail row and so cannot be blocked by senders. Messages that join the end of a group are left to `Promoter`.
 */

import { hasLane, laneOf } from "../../format/lanes.ts"
import { generatedId, type QueueKey, queueKeys, serialOf } from "../../format/messages.ts"
import { PageSize, pageBytesMax } from "../../store/PageSize.ts"
import { type DueRows, promotionAt } from "../stored/DueRows.ts"
import { keyAfter, momentMs } from "../stored/keyOrder.ts"
import { joinsGroup, type QueueRows, type Stored } from "../stored/QueueRows.ts"
import { messageKeyOf, promotionsMax } from "./PromotionScanner.ts"
import type { Progress, TakeState } from "./TakeState.ts"

/** The most promotions that one take reads. */
const readMax = 4_096

export interface TakeRows {
  readonly rows: QueueRows
  readonly due: DueRows
  readonly progress: Progress
  readonly nowMs: number
}

interface Handled {
  /** True if no due promotion is left for the next take. */
  readonly isComplete: boolean
  /** False if all promotions were left to `Promoter`. The take's earlier reads are then still valid. */
  readonly hasWritten: boolean
}

export class Promotions {
  private readonly state: TakeState
  private readonly processed: ReadonlySet<string>

  constructor(state: TakeState, processed: ReadonlySet<string>) {
    this.state = state
    this.processed = processed
  }

  /** The first promotion before `toMs` that the consumer has yet to read. */
  async next(due: DueRows, toMs: number): Promise<QueueKey | undefined> {
    const [key] = await due.keys(this.state.firstPromotion, promotionAt(toMs), 1)
    return key
  }

  /** Handles the promotions that are due, from `first` on. */
  async handle(take: TakeRows, first: QueueKey | undefined): Promise<Handled> {
    const { due, nowMs, progress } = take
    const { state } = this
    const size = new PageSize(promotionsMax / 4)
    let [read, count, bytes, leftMs, from] = [0, 0, 0, nowMs, first]
    while (
      from !== undefined &&
      read < readMax &&
      count < promotionsMax &&
      bytes < pageBytesMax &&
      !state.moves.isFull
    ) {
      const limit = size.rows
      const page = await due.promotions(from, nowMs + momentMs, limit)
      const last = page[limit - 1]
      from = last && keyAfter(last[0])
      read += page.length
      const unknown: Array<QueueKey> = []
      for (const [key, to] of page) {
        const lane = to === true ? state.laneCache.cachedLane(key) : undefined
        if (to !== true) state.rewind(queueKeys.waiting(to, serialOf(key)))
        if (lane !== undefined) state.onUnmoved(lane, key[1])
        else if (to === true && this.processed.has(generatedId(serialOf(key)))) leftMs = Math.min(leftMs, key[1])
        else unknown.push(key)
      }
      // The message of a promotion can be missing, because releases before 0.5 left the promotion behind when they
      // moved a message.
      const all = await due.getMany(unknown.map(messageKeyOf))
      const readBytes = all.reduce((sum, found) => sum + (found?.bytes ?? 0), 0)
      size.cut(page, () => 1 + readBytes / page.length)
      const moved: Array<Stored> = []
      for (const [i, key] of unknown.entries()) {
        const found = all[i]
        if (found !== undefined && joinsGroup(found.stored)) {
          state.laneCache.remember(found)
          state.onUnmoved(laneOf(found.stored[1]), key[1])
          continue
        }
        due.delete(key)
        count += 1
        bytes += found?.bytes ?? 0
        if (found !== undefined && hasLane(found.stored[1])) moved.push(found.stored)
        else if (found !== undefined) state.rewind(found.stored[0])
      }
      await moveToLanes(take, moved)
    }
    progress.promotions = { leftMs, resumeAt: from }
    return { isComplete: from === undefined, hasWritten: count > 0 }
  }
}

export const moveToLanes = async ({ due, rows }: TakeRows, messages: ReadonlyArray<Stored>): Promise<void> => {
  if (messages.length === 0) return
  for (const [key] of messages) due.delete(key)
  await rows.unlink(messages)
  await rows.put(messages)
}
