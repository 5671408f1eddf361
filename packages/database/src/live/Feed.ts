/**
 * A feed is the watch of one collection, or of counters, that all live queries of a database share. It notifies a query
 * of the first change that lies in the query's ranges and is newer than the query's snapshot.
 *
 * A query subscribes at the end of a run, because only then are its ranges known. By that time the feed may already
 * have received changes that are newer than the snapshot. So the feed keeps the recent changes while any query is
 * running, and checks each new subscription against them.
 */

import { type Change, needsKnownHistory, type Store } from "@reefkv/client"
import { firstNotBelow, mapKey } from "@reefkv/wire"
import type { Range } from "../format/layout.ts"
import { type Interval, RangeIndex, type RangeNode } from "./RangeIndex.ts"

/** A feed keeps this many recent changes. If more arrive during one run, the query runs again. */
export const recentChangesMax = 4_096

export interface Subscriber {
  /** Called when the result may be out of date. `key` is the `mapKey` of a changed key, if one is known. */
  onChange(key?: string): void
  /** Called when the feed has failed and cannot continue. */
  onFailure(error: unknown): void
}

export interface Subscription {
  readonly subscriber: Subscriber
  /** The timestamp of the snapshot that the query has read. */
  readonly ts: bigint
  /**
   * The subscription's ranges in the feed's index. They are removed at the first change, so that further changes cost
   * nothing while a slow consumer has not rerun the query.
   */
  nodes: ReadonlyArray<RangeNode<Subscription>>
}

export interface FeedHost {
  readonly store: Store
  isAnyQueryRunning(): boolean
  /** The watch has failed. The feed reports no more changes. */
  onFailure(feed: Feed, error: unknown): void
}

export class Feed {
  readonly range: Range
  readonly subscriptions = new Set<Subscription>()
  private readonly host: FeedHost
  private readonly index = new RangeIndex<Subscription>()
  private readonly closing = new AbortController()
  /** All changes that the feed has received with a commit timestamp above `recentSinceTs`, in commit order. */
  private recent: Array<{ readonly key: string; readonly ts: bigint }> = []
  private recentSinceTs: bigint

  constructor(host: FeedHost, range: Range, sinceTs: bigint) {
    this.host = host
    this.range = range
    this.recentSinceTs = sinceTs
    this.follow(sinceTs).catch((error: unknown) => host.onFailure(this, error))
  }

  /**
   * Subscribes to changes in the ranges after `ts`. If such a change has already happened, the subscriber is notified
   * during this call.
   */
  subscribe(subscriber: Subscriber, ts: bigint, ranges: ReadonlyArray<Interval>): Subscription {
    const subscription: Subscription = { subscriber, ts, nodes: [] }
    this.subscriptions.add(subscription)
    const isTooOld = ts < this.recentSinceTs
    const changed = isTooOld ? undefined : this.keyChangedSince(ts, ranges)
    if (isTooOld || changed !== undefined) subscriber.onChange(changed)
    else subscription.nodes = ranges.map((range) => this.index.add(range, subscription))
    return subscription
  }

  unsubscribe(subscription: Subscription): void {
    this.removeRanges(subscription)
    this.subscriptions.delete(subscription)
  }

  close(): void {
    this.closing.abort()
  }

  private keyChangedSince(ts: bigint, ranges: ReadonlyArray<Interval>): string | undefined {
    const { recent } = this
    const first = firstNotBelow(recent.length, (at) => recent[at]!.ts <= ts)
    if (first === recent.length) return undefined
    const own = new RangeIndex<true>()
    for (const range of ranges) own.add(range, true)
    return recent.slice(first).find(({ key }) => own.ownersOf(key).length > 0)?.key
  }

  private async follow(since: bigint): Promise<void> {
    const watch = this.host.store.watch({
      ...this.range,
      ...{ [needsKnownHistory]: true },
      since,
      signal: this.closing.signal
    })
    for await (const page of watch.pagesInBackground) this.onChanges(page)
  }

  private onChanges(page: ReadonlyArray<Change>): void {
    const revisions = new Set(page.map(({ revision }) => revision))
    for (const change of page) {
      // Recover the commit timestamp. Only the last change of a commit has that timestamp as its revision, and the
      // earlier changes have a revision that is lower by one.
      const ts = revisions.has(change.revision + 1n) ? change.revision + 1n : change.revision
      const key = mapKey(change.key)
      this.recent.push({ key, ts })
      for (const subscription of this.index.ownersOf(key)) {
        if (ts <= subscription.ts) continue
        this.removeRanges(subscription)
        subscription.subscriber.onChange(key)
      }
    }
    // Keep no changes if no query is running, because a run that starts later takes a snapshot that includes them.
    const kept = this.host.isAnyQueryRunning() ? recentChangesMax : 0
    const last = this.recent.splice(0, Math.max(0, this.recent.length - kept)).at(-1)
    if (last !== undefined) this.recentSinceTs = last.ts
  }

  private removeRanges(subscription: Subscription): void {
    for (const node of subscription.nodes) this.index.delete(node)
    subscription.nodes = []
  }
}
