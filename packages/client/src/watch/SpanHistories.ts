/**
 * Tracks the Raft log positions up to which the spans of a Watcher have read, and whether the stores have proved that
 * they still have them. See docs/internals/feed-history.md.
 *
 * Either everything that a stream has sent is covered by positions that the spans still hold, or the stream is marked
 * unproven. A store cannot go back to an older copy without ending its streams. So when an unproven stream ends, its
 * changes may have been lost, and `isInDoubt` is set.
 *
 * A stream that ends because its token has expired was ended by a running store. The next stream to that store continues
 * it, if the store proves the positions in the same term.
 */
import { compareBytes, compareEnds, type metapb, type StoreId } from "@reefkv/wire"
import type { Range } from "../contract/keys.ts"
import type { Span } from "./ChangeOrder.ts"

/**
 * The maximum number of positions in one request. A span has several after regions have merged. Do not lower it: a store
 * takes a shorter list for complete (InitialScans.ts).
 */
const positionsMax = 64

/** What is known about one stream to a store. */
export interface StreamHistory {
  hasServed?: boolean
  hasEnded?: boolean
  isUnproven?: boolean
  /** True if a store has answered "unknown" for a position from this stream. TiKV sends no positions. */
  isUnknown?: boolean
  /** Shared by the successive streams to one store, as long as only refused tokens end them. */
  readonly chain?: { isBroken?: boolean }
  /** Set if a refused token has ended the stream. It is `required` if a scan relies on the stream's continuation. */
  continuation?: "awaited" | "required"
}

export interface ReadPosition {
  readonly range: Range
  readonly position: metapb.LogPosition
  readonly stream: StreamHistory
}

const isSameTerm = (a: metapb.LogPosition, b: metapb.LogPosition): boolean =>
  a.regionId === b.regionId && a.term === b.term

const isSameChain = (a: StreamHistory, b: StreamHistory): boolean =>
  a === b || (a.chain !== undefined && a.chain === b.chain)

export class SpanHistories {
  /** True if a stream that had accepted a span has ended, and was not continued. See `CommitFeed.wasInterrupted`. */
  wasInterrupted = false
  /** True if an unproven stream has ended. See `CommitFeed.hasLostStore`. */
  isInDoubt = false
  /** See `CommitFeed.unknownHistories`. */
  unknownHistories = 0
  /** The positions of each span, in key order. Their ranges are disjoint parts of the span. */
  private readonly positions = new WeakMap<Span, ReadonlyArray<ReadPosition>>()
  private readonly chains = new Map<StoreId, { isBroken?: boolean }>()

  constructor(whole: Span, earlier: ReadonlyArray<ReadPosition>) {
    this.positions.set(whole, earlier)
  }

  of(spans: ReadonlyArray<Span>): ReadonlyArray<ReadPosition> {
    return spans.flatMap((span) => this.positions.get(span) ?? [])
  }

  /** Returns the positions that the span's next registration sends to the store for checking. */
  toCheck(span: Span): Array<metapb.LogPosition> {
    return this.of([span])
      .slice(0, positionsMax)
      .map(({ position }) => position)
  }

  onOpened(storeId: StoreId): StreamHistory {
    const known = this.chains.get(storeId)
    const chain = known === undefined || known.isBroken ? {} : known
    this.chains.set(storeId, chain)
    return { chain }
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

  /**
   * Records that a store has accepted the span. `isKept` is true if the store has proved all positions in the request.
   * Returns false if the span has a position that is not proved.
   */
  onAccepted(span: Span, stream: StreamHistory, position: metapb.LogPosition | undefined, isKept: boolean): boolean {
    stream.hasServed = true
    let isProved = true
    for (const [i, earlier] of this.of([span]).entries()) {
      // A position in the same term from another stream proves nothing. A virtual machine that is restored together
      // with its memory continues its term, and can reach the same index again.
      const mayBeResumed =
        !isSameChain(earlier.stream, stream) && position !== undefined && isSameTerm(earlier.position, position)
      if (!isKept || i >= positionsMax || mayBeResumed) {
        isProved = false
        earlier.stream.isUnknown = true
        if (earlier.stream.hasEnded) this.unknownHistories++
        this.distrust(earlier.stream)
      }
    }
    this.onPosition(span, stream, position)
    return isProved
  }

  onPosition(span: Span, stream: StreamHistory, position: metapb.LogPosition | undefined): void {
    if (position === undefined) this.distrust(stream)
    for (const earlier of this.positions.get(span) ?? []) {
      const { continuation } = earlier.stream
      if (continuation === undefined) continue
      if (position !== undefined && isSameChain(earlier.stream, stream) && isSameTerm(earlier.position, position))
        continue
      this.wasInterrupted = true
      if (continuation === "required") this.isInDoubt = true
    }
    this.positions.set(span, position === undefined ? [] : [{ range: span.range, position, stream }])
  }

  onTokenRefused(stream: StreamHistory): void {
    if (stream.isUnproven) this.onEnded(stream)
    else {
      stream.hasEnded = true
      stream.continuation = "awaited"
    }
  }

  /** See `CommitFeed.onScanEnded`. */
  requireContinuations(spans: ReadonlyArray<Span>): void {
    for (const { stream } of this.of(spans)) if (stream.continuation !== undefined) stream.continuation = "required"
  }

  onEnded(stream: StreamHistory): void {
    stream.hasEnded = true
    if (stream.chain !== undefined) stream.chain.isBroken = true
    if (stream.hasServed) this.wasInterrupted = true
    if (stream.isUnproven) this.isInDoubt = true
    if (stream.isUnknown) this.unknownHistories++
  }

  private distrust(stream: StreamHistory): void {
    stream.isUnproven = true
    if (stream.hasEnded) this.isInDoubt = true
  }
}
