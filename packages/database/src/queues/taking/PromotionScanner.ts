/**
 * Finds the due messages of groups for `Promoter`. It scans promotions, the rows that mark when a message becomes due.
 * Promotions are sorted by time and do not name their group, so one scan serves all moves that have asked since the
 * previous scan began.
 */
import type { Store } from "@reefkv/client"
import { laneOf } from "../../format/lanes.ts"
import { type QueueKey, queueKeys, serialOf } from "../../format/messages.ts"
import { PageSize, pageBytesMax } from "../../store/PageSize.ts"
import type { Messages } from "../definitions/queue.ts"
import { DueRows, type Found, promotionAt } from "../stored/DueRows.ts"
import { keyAfter } from "../stored/keyOrder.ts"
import { joinsGroup } from "../stored/QueueRows.ts"

/** The most messages that one transaction moves into their lanes. */
export const promotionsMax = 512
/**
 * The size at which the cache is cleared. The cache holds each message's lane and size, so that the message need not be
 * read in each scan.
 */
const cachedMax = 131_072

export interface DueMessages {
  readonly keys: Array<QueueKey>
  /** The due time of the first message that did not fit into `keys`. */
  restMs?: number
}

interface Request extends DueMessages {
  readonly lanes: ReadonlyArray<number>
  readonly fromMs: number
  readonly toMs: number
  readonly answer: PromiseWithResolvers<DueMessages>
  bytes: number
}

/** Returns a cache key that is the same for a message and for its promotion. */
const nameOf = ([, dueMs, sent, number]: QueueKey): string => `${dueMs} ${sent} ${number}`

export const messageKeyOf = (promotion: QueueKey): QueueKey => queueKeys.waiting(promotion[1], serialOf(promotion))

export class PromotionScanner {
  private readonly store: Store
  private readonly messages: Messages
  private readonly cache = new Map<string, { readonly lane: number; readonly bytes: number }>()
  private readonly requests: Array<Request> = []
  private isScanning = false

  constructor(store: Store, messages: Messages) {
    this.store = store
    this.messages = messages
  }

  /**
   * Finds the lanes' messages that are due in the given time. The scan's snapshot is taken after this call, so it finds
   * every message that the caller's transaction can see.
   */
  find(lanes: ReadonlyArray<number>, fromMs: number, toMs: number): Promise<DueMessages> {
    const answer = Promise.withResolvers<DueMessages>()
    this.requests.push({ lanes, fromMs, toMs, answer, keys: [], bytes: 0 })
    if (!this.isScanning) void this.serve()
    return answer.promise
  }

  /**
   * Returns the cached lane of a message, if the message is known to have a promotion and to join the end of a group.
   */
  cachedLane(key: QueueKey): number | undefined {
    return this.cache.get(nameOf(key))?.lane
  }

  /** Caches the lane and size of a message that was found through its promotion. */
  remember({ bytes, stored }: Found): void {
    if (!joinsGroup(stored)) return
    if (this.cache.size >= cachedMax) this.cache.clear()
    this.cache.set(nameOf(stored[0]), { lane: laneOf(stored[1]), bytes })
  }

  /** Removes the messages from the cache. Without `keys`, clears the whole cache. */
  forget(keys?: ReadonlyArray<QueueKey>): void {
    if (keys === undefined) this.cache.clear()
    else for (const key of keys) this.cache.delete(nameOf(key))
  }

  private async serve(): Promise<void> {
    this.isScanning = true
    // Wait for one microtask, because moves that have started together ask in consecutive microtasks. If they share one
    // scan, they also commit together.
    await Promise.resolve()
    while (this.requests.length > 0) {
      const requests = this.requests.splice(0)
      try {
        await this.store.transaction((txn) => this.scan(new DueRows(txn, this.messages), new Set(requests)), {
          attempts: 1
        })
        for (const request of requests) request.answer.resolve(request)
      } catch (error) {
        for (const { answer } of requests) answer.reject(error)
      }
    }
    this.isScanning = false
  }

  /**
   * Scans the promotions for all open requests. A request is removed from `open` when it is full, and the scan then
   * skips the times that only that request needed.
   */
  private async scan(due: DueRows, open: Set<Request>): Promise<void> {
    // A lane has only one move at a time. If two requests have the same lane, the earlier request belongs to an
    // abandoned attempt, and can be replaced.
    const byLane = new Map([...open].flatMap((request) => request.lanes.map((lane) => [lane, request] as const)))
    const toMs = Math.max(...[...open].map((request) => request.toMs))
    const size = new PageSize(promotionsMax)
    for (let from: QueueKey | undefined = promotionAt(0); from !== undefined && open.size > 0;) {
      const fromMs = Math.min(...[...open].map((request) => request.fromMs))
      const limit = size.rows
      const page = await due.promotions(from[1] < fromMs ? promotionAt(fromMs) : from, toMs + 1, limit)
      const last = page[limit - 1]
      from = last && keyAfter(last[0])
      const keys = page.filter(([, to]) => to === true).map(([key]) => messageKeyOf(key))
      const entries = await this.entriesOf(due, keys)
      size.cut(page, () => 1 + entries.readBytes / page.length)
      for (const [i, key] of keys.entries()) {
        const entry = entries.all[i]
        const request = entry && byLane.get(entry.lane)
        if (entry === undefined || request === undefined || !open.has(request) || key[1] > request.toMs) continue
        if (request.keys.length < promotionsMax && request.bytes < pageBytesMax) {
          request.keys.push(key)
          request.bytes += entry.bytes
        } else {
          request.restMs = key[1]
          open.delete(request)
        }
      }
    }
  }

  private async entriesOf(due: DueRows, keys: ReadonlyArray<QueueKey>) {
    // Look up all entries before the read, because the cache can be cleared meanwhile.
    const all = keys.map((key) => this.cache.get(nameOf(key)))
    const unknown = [...keys.entries()].filter(([i]) => all[i] === undefined)
    const found = await due.getMany(unknown.map(([, key]) => key))
    let readBytes = 0
    for (const [at, [i, key]] of unknown.entries()) {
      const one = found[at]
      if (one === undefined) continue
      readBytes += one.bytes
      this.remember(one)
      all[i] = this.cache.get(nameOf(key))
    }
    return { all, readBytes }
  }
}
