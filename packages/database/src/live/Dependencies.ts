/**
 * Records what the result of one run of a live query depends on: the keys and ranges that it has read, grouped by
 * change feed, and the earliest expiry time among them.
 */
import { ReadSet, readSetBounds } from "@reefkv/client"
import { equalBytes, mapKey } from "@reefkv/wire"
import { decodeRow, type Range } from "../format/layout.ts"
import { msOf } from "../format/timestamps.ts"
import { type Interval, RangeIndex } from "./RangeIndex.ts"

/** If a run reads more keys and scan pages than this, it depends on the whole of each collection that it has used. */
export const readsMax = 4_096

/** The ranges that a run has read within the range of one feed. */
export interface Reads {
  readonly watched: Range
  readonly ranges: Array<Interval>
}

const intervalOf = ({ end, start }: Range): Interval => ({ start: mapKey(start), end: mapKey(end) })

export class Dependencies extends ReadSet {
  /** The timestamp of the snapshot. It must be set before the first read. */
  ts = 0n
  /** The earliest expiry time among the rows and counters that the run has seen, by the cluster's clock. */
  expiresMs = Number.POSITIVE_INFINITY
  /** The ranges of the feeds that the run uses, by the `mapKey` of their starts. */
  private readonly watched = new Map<string, Range>()
  private readonly unread: Array<Range> = []

  constructor() {
    super({ ...readSetBounds, readsMax, copiedBytesMax: 0 })
  }

  /** Registers the range of a feed. Must be called before the run reads in that range. */
  use(watched: Range): void {
    this.watched.set(mapKey(watched.start), watched)
  }

  /** Makes the result depend on a range that the run has not read. */
  dependOn(range: Range): void {
    if (!this.unread.some(({ end, start }) => equalBytes(start, range.start) && equalBytes(end, range.end)))
      this.unread.push(range)
  }

  /**
   * Records an expiry time. A time in the past is ignored, because an expired row stays absent until it is written
   * again.
   */
  addExpiry(expiresMs: number): void {
    if (expiresMs < this.expiresMs && expiresMs > msOf(this.ts)) this.expiresMs = expiresMs
  }

  // Any value can be passed to `decodeRow`: only a row can begin with an expiry time, so none is found in an index
  // entry, a shape or a counter.
  override addKey(key: Uint8Array, value: Uint8Array | undefined): void {
    super.addKey(key, value)
    if (value !== undefined) this.addExpiry(decodeRow(value).expiresMs)
  }

  override addRange(read: Parameters<ReadSet["addRange"]>[0]): void {
    super.addRange(read)
    for (const [, value] of read.entries) this.addExpiry(decodeRow(value).expiresMs)
  }

  /**
   * Groups the dependencies by feed. The key with a counter's expiry time is in no feed. It need not be watched,
   * because each write of that key also writes the counter.
   */
  byFeed(): ReadonlyArray<Reads> {
    const watched = [...this.watched.values()]
    if (this.isOverflowed) return watched.map((range) => ({ watched: range, ranges: [intervalOf(range)] }))
    const all = watched.map((range): Reads => ({ watched: range, ranges: [] }))
    const feeds = new RangeIndex<Reads>()
    for (const reads of all) feeds.add(intervalOf(reads.watched), reads)
    const add = (range: Interval): void => {
      for (const { ranges } of feeds.ownersOf(range.start)) ranges.push(range)
    }
    for (const key of this.keys.keys()) add({ start: key, end: `${key}\0` })
    for (const { range } of this.ranges) add(intervalOf(range))
    for (const counted of this.counts.values()) add(intervalOf(counted.range))
    for (const unread of this.unread) add(intervalOf(unread))
    return all.filter(({ ranges }) => ranges.length > 0)
  }
}
