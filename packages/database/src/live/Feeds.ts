/**
 * The open change feeds of a database. A feed starts with its first subscription, and ends with its last subscription.
 * If the feed's watch fails with a transient error, its queries run again, and so start a new feed from their new
 * snapshots.
 */
import type { Store } from "@reefkv/client"
import { mapKey } from "@reefkv/wire"
import { isOutsideRights } from "../errors/errors.ts"
import { type KeyPart, packKey } from "../format/key.ts"
import { allCounters, counterKey, type Range, tuplesWith } from "../format/layout.ts"
import type { Clock } from "../time/Clock.ts"
import { Feed, type FeedHost, type Subscriber } from "./Feed.ts"
import { isTransient, retryMs } from "./isTransient.ts"
import type { Interval } from "./RangeIndex.ts"

const everyCounter = tuplesWith(allCounters())

/**
 * Returns the key range of a collection's rows, index entries and shape. An access right for the collection covers
 * exactly this range.
 */
export const collectionRange = (name: string): Range => tuplesWith(packKey([name]))

export class Feeds {
  private readonly host: FeedHost
  private readonly clock: Clock
  /** The open feeds, by the start keys of their ranges. */
  private readonly open = new Map<string, Feed>()
  private mayWatchEveryCounter = true

  constructor(store: Store, clock: Clock, isAnyQueryRunning: () => boolean) {
    this.host = { store, isAnyQueryRunning, onFailure: (feed, error) => void this.onFailure(feed, error) }
    this.clock = clock
  }

  /**
   * Returns the range of the feed that watches a counter. Normally all counters share one feed. A client whose access
   * rights cover only some counter names needs one feed for each name.
   */
  counterRange(key: ReadonlyArray<KeyPart>): Range {
    return this.mayWatchEveryCounter ? everyCounter : tuplesWith(counterKey(key.slice(0, 1)))
  }

  /** `watched` is a `collectionRange` or a `counterRange`. Returns the function that ends the subscription. */
  subscribe(watched: Range, subscriber: Subscriber, ts: bigint, ranges: ReadonlyArray<Interval>): () => void {
    const id = mapKey(watched.start)
    const feed = this.open.get(id) ?? new Feed(this.host, watched, ts)
    this.open.set(id, feed)
    const subscription = feed.subscribe(subscriber, ts, ranges)
    return () => {
      feed.unsubscribe(subscription)
      if (feed.subscriptions.size === 0) this.close(feed)
    }
  }

  private close(feed: Feed): void {
    const id = mapKey(feed.range.start)
    if (this.open.get(id) === feed) this.open.delete(id)
    feed.close()
  }

  private async onFailure(feed: Feed, error: unknown): Promise<void> {
    const isTooWide = feed.range === everyCounter && isOutsideRights(error)
    if (isTooWide) this.mayWatchEveryCounter = false
    // The failed feed stays in `open` during the pause, so that no query starts another one at once.
    if (isTransient(error)) await this.clock.pause(retryMs)
    this.close(feed)
    for (const { subscriber } of [...feed.subscriptions]) {
      if (isTooWide || isTransient(error)) subscriber.onChange()
      else subscriber.onFailure(error)
    }
  }
}
