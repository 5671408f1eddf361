/**
 * The part of a consumer's take that handles due promotions, the rows that mark when a message becomes due. It moves
 * retries, messages with ended leases and messages that have only a priority into their lanes, because these moves
 * write no tail row and so cannot be blocked by senders. Messages that join the end of a group are left to `Promoter`.
 */
import { generatedId, hasLane, laneOf, type QueueKey, queueKeys, serialOf } from "@reefkv/format/internal"
import { PageSize, pageBytesMax } from "../store/PageSize.ts"
import { type DueRows, promotionAt } from "./DueRows.ts"
import type { Heads } from "./Heads.ts"
import { keyAfter, momentMs } from "./keyOrder.ts"
import type { Promoter } from "./Promoter.ts"
import { messageKeyOf, promotionsMax } from "./PromotionScanner.ts"
import { joinsGroup, type QueueRows, type Stored } from "./QueueRows.ts"

/** The most promotions that one take reads. */
const readMax = 4_096

export interface TakeRows {
  readonly rows: QueueRows
  readonly due: DueRows
  /** Callbacks that update the consumer's state if this attempt of the take commits. */
  readonly afterCommit: Array<() => void>
  readonly nowMs: number
}

interface Handled {
  /** True if no due promotion is left for the next take. */
  readonly isComplete: boolean
  /** False if all promotions were left to `Promoter`. The take's earlier reads are then still valid. */
  readonly hasWritten: boolean
}

export class Promotions {
  private readonly heads: Heads
  private readonly promoter: Promoter
  private readonly processed: ReadonlySet<string>
  /**
   * The key at which a scan continues that was too long for one take. A look-back does not restart such a scan, because
   * the scan might then never end.
   */
  private resumeAt: QueueKey | undefined

  constructor(heads: Heads, promoter: Promoter, processed: ReadonlySet<string>) {
    this.heads = heads
    this.promoter = promoter
    this.processed = processed
  }

  /** The first promotion before `toMs` that the consumer has yet to read. */
  async next(due: DueRows, toMs: number): Promise<QueueKey | undefined> {
    const [key] = await due.keys(this.resumeAt ?? promotionAt(this.heads.promotionsFromMs), promotionAt(toMs), 1)
    return key
  }

  /** Handles the promotions that are due, from `first` on. */
  async handle(take: TakeRows, first: QueueKey | undefined): Promise<Handled> {
    const { afterCommit, due, nowMs } = take
    const { heads, promoter } = this
    const size = new PageSize(promotionsMax / 4)
    let [read, count, bytes, leftMs, from] = [0, 0, 0, nowMs, first]
    while (from !== undefined && read < readMax && count < promotionsMax && bytes < pageBytesMax && !promoter.isFull) {
      const limit = size.rows
      const page = await due.promotions(from, nowMs + momentMs, limit)
      const last = page[limit - 1]
      from = last && keyAfter(last[0])
      read += page.length
      const unknown: Array<QueueKey> = []
      for (const [key, to] of page) {
        const lane = to === true ? promoter.scanner.cachedLane(key) : undefined
        if (to !== true) heads.rewind(queueKeys.waiting(to, serialOf(key)))
        if (lane !== undefined) promoter.add(lane, key[1])
        else if (to === true && this.processed.has(generatedId(serialOf(key)))) leftMs = Math.min(leftMs, key[1])
        else unknown.push(key)
      }
      // The message of a promotion can be missing, because an older release leaves the promotion behind when it moves a
      // message.
      const all = await due.getMany(unknown.map(messageKeyOf))
      const readBytes = all.reduce((sum, found) => sum + (found?.bytes ?? 0), 0)
      size.cut(page, () => 1 + readBytes / page.length)
      const moved: Array<Stored> = []
      for (const [i, key] of unknown.entries()) {
        const found = all[i]
        if (found !== undefined && joinsGroup(found.stored)) {
          promoter.scanner.remember(found)
          promoter.add(laneOf(found.stored[1]), key[1])
          continue
        }
        due.delete(key)
        count += 1
        bytes += found?.bytes ?? 0
        if (found !== undefined && hasLane(found.stored[1])) moved.push(found.stored)
        else if (found !== undefined) heads.rewind(found.stored[0])
      }
      await moveToLanes(take, moved)
    }
    afterCommit.push(() => {
      heads.promotionsFromMs = this.resumeAt === undefined ? leftMs : Math.min(leftMs, heads.promotionsFromMs)
      this.resumeAt = from
    })
    return { isComplete: from === undefined, hasWritten: count > 0 }
  }

  /**
   * Hands due group messages that the take has found in the plain lane over to `Promoter`, and writes their missing
   * promotions. An older release moves messages there without writing a promotion.
   */
  async adopt({ afterCommit, due, rows }: TakeRows, passed: ReadonlyArray<readonly [QueueKey, number]>): Promise<void> {
    const { promoter } = this
    const keys = passed
      .filter(([key]) => promoter.scanner.cachedLane(key) === undefined)
      .map(([key]) => queueKeys.promote(key[1], serialOf(key)))
    const found = keys.length === 0 ? [] : await due.getMany(keys)
    const missing = keys.filter((_, i) => found[i] === undefined)
    if (missing.length > 0) await rows.promotions.putMany(missing.map((key) => [key, true]))
    afterCommit.push(() => {
      for (const [key, lane] of passed) promoter.add(lane, key[1])
    })
  }
}

export const moveToLanes = async ({ due, rows }: TakeRows, messages: ReadonlyArray<Stored>): Promise<void> => {
  if (messages.length === 0) return
  for (const [key] of messages) due.delete(key)
  await rows.unlink(messages)
  await rows.put(messages)
}
