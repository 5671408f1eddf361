/**
 * The log positions up to which the spans of a Watcher have read, and what the stores have proven about them. See
 * docs/feed-history.md.
 *
 * All that a stream has sent is either covered by a position that a span still has, or the stream is unproven. A store
 * can go back to an older copy only by ending its streams, so the end of an unproven stream raises a doubt.
 */
import { compareBytes, compareEnds, type metapb } from "@reefkv/wire"
import type { Range } from "../contract/keys.ts"
import type { Span } from "./ChangeOrder.ts"

/** The maximum number of positions in one request. A span has several after regions have merged. */
const positionsMax = 64

/** What is known about one stream to a store. */
export interface StreamHistory {
  hasServed?: boolean
  hasEnded?: boolean
  isUnproven?: boolean
}

export interface ReadPosition {
  readonly range: Range
  readonly position: metapb.LogPosition
  readonly stream: StreamHistory
}

const isSameTerm = (a: metapb.LogPosition, b: metapb.LogPosition): boolean =>
  a.regionId === b.regionId && a.term === b.term

export class SpanHistories {
  /** See `CommitFeed.wasInterrupted`. */
  wasInterrupted = false
  /** See `CommitFeed.hasLostStore`. */
  isInDoubt = false
  /** In key order. Their ranges are disjoint parts of the span. */
  private readonly positions = new WeakMap<Span, ReadonlyArray<ReadPosition>>()

  constructor(whole: Span, earlier: ReadonlyArray<ReadPosition>) {
    this.positions.set(whole, earlier)
  }

  of(spans: ReadonlyArray<Span>): ReadonlyArray<ReadPosition> {
    return spans.flatMap((span) => this.positions.get(span) ?? [])
  }

  /** The positions that the span's next registration returns to the store. */
  toCheck(span: Span): Array<metapb.LogPosition> {
    return this.of([span])
      .slice(0, positionsMax)
      .map(({ position }) => position)
  }

  onSplit(whole: Span, left: Span, right: Span): void {
    const all = this.positions.get(whole) ?? []
    const key = right.range.start
    const found = all.findIndex(({ range }) => compareEnds(range.end, key) > 0)
    const at = found < 0 ? all.length : found
    const [before, after] = [all.slice(0, at), all.slice(at)]
    const [cut] = after
    if (cut !== undefined && compareBytes(cut.range.start, key) < 0) {
      before.push({ ...cut, range: { start: cut.range.start, end: key } })
      after[0] = { ...cut, range: { start: key, end: cut.range.end } }
    }
    this.positions.set(left, before)
    this.positions.set(right, after)
  }

  onJoin(joined: Span, replaced: ReadonlyArray<Span>): void {
    if (replaced.length > 0) this.positions.set(joined, this.of(replaced))
  }

  /** A store has accepted the span. `isKept`: it has proven all positions of the request. */
  onAccepted(span: Span, stream: StreamHistory, position: metapb.LogPosition | undefined, isKept: boolean): void {
    stream.hasServed = true
    for (const [i, earlier] of this.of([span]).entries()) {
      // A virtual machine that is set back with its memory continues its term, and can reach the same index again.
      const mayBeResumed = earlier.stream !== stream && position !== undefined && isSameTerm(earlier.position, position)
      if (!isKept || i >= positionsMax || mayBeResumed) this.distrust(earlier.stream)
    }
    this.onPosition(span, stream, position)
  }

  onPosition(span: Span, stream: StreamHistory, position: metapb.LogPosition | undefined): void {
    if (position === undefined) this.distrust(stream)
    this.positions.set(span, position === undefined ? [] : [{ range: span.range, position, stream }])
  }

  onEnded(stream: StreamHistory): void {
    stream.hasEnded = true
    if (stream.hasServed) this.wasInterrupted = true
    if (stream.isUnproven) this.isInDoubt = true
  }

  private distrust(stream: StreamHistory): void {
    stream.isUnproven = true
    if (stream.hasEnded) this.isInDoubt = true
  }
}
