/**
 * Tracks the highest timestamp of a series of requests, ignoring timestamps far in the future. A timestamp is *far* if
 * it is more than a minute beyond a timestamp that the scheduler issued after the request arrived. Until the scheduler
 * has answered, a suspicious timestamp is *pending*, and counts toward the maximum.
 *
 * Pending timestamps are kept as a list of spans. A single maximum would not work: a far timestamp would hide an
 * ordinary one, and both would be dropped.
 */
import { composeTimestamp, firstNotBelow } from "@reefkv/wire"

/** A timestamp that is more than this beyond the scheduler's is far. */
export const farDistance: bigint = composeTimestamp(60_000, 0)

/** Pending timestamps share a span if they are this close to its lowest one. */
const spanWidth: bigint = composeTimestamp(1_000, 0)
/**
 * The maximum number of spans that wait for one answer of the scheduler. Beyond it, the highest two spans are merged.
 * That affects only far timestamps, unless the scheduler has not answered during an hour of ordinary reads.
 */
export const spansMax = 4_096

interface Span {
  readonly low: bigint
  high: bigint
}

/** Adds a timestamp to `spans`, which are sorted and do not overlap. */
const addTo = (spans: Array<Span>, ts: bigint): void => {
  const at = firstNotBelow(spans.length, (index) => (spans[index] as Span).low <= ts)
  const below = spans[at - 1]
  if (below !== undefined && (ts <= below.high || ts - below.low < spanWidth)) {
    if (ts > below.high) below.high = ts
    return
  }
  spans.splice(at, 0, { low: ts, high: ts })
  if (spans.length <= spansMax) return
  const { high } = spans.pop() as Span
  const last = spans.at(-1) as Span
  last.high = high
}

const higher = (a: bigint, b: bigint): bigint => (a > b ? a : b)

export class HighestTimestamp {
  /** The highest timestamp that is known not to be far. */
  near = 0n
  /**
   * The pending timestamps that arrived before the current request to the scheduler. Later timestamps are in `unasked`.
   */
  private asked: Array<Span> = []
  private unasked: Array<Span> = []

  /** The highest pending timestamp; 0n if there is none. */
  get pending(): bigint {
    if (this.spans === 0) return 0n
    return higher(this.asked.at(-1)?.high ?? 0n, this.unasked.at(-1)?.high ?? 0n)
  }

  get value(): bigint {
    return higher(this.near, this.pending)
  }

  get spans(): number {
    return this.asked.length + this.unasked.length
  }

  /** Records a timestamp, and returns true if it is pending. Timestamps up to `nearMax` are known not to be far. */
  add(ts: bigint, nearMax: bigint): boolean {
    if (ts <= this.near) return false
    if (ts > nearMax) addTo(this.unasked, ts)
    else this.near = ts
    return ts > nearMax
  }

  /** Call this before each request to the scheduler. Only one request may be outstanding. */
  onAsked(): void {
    // `asked` is only non-empty if the last request was interrupted. Without that answer, its timestamps must count as
    // not far.
    this.near = higher(this.near, this.asked.at(-1)?.high ?? 0n)
    this.asked = this.unasked
    this.unasked = []
  }

  /** Settles the pending timestamps. `nearMax` is the scheduler's answer plus `farDistance`. */
  onAnswered(nearMax: bigint): void {
    // A span that crosses `nearMax` may contain any timestamp up to it, so count `nearMax` itself.
    for (const { high, low } of this.asked) if (low <= nearMax) this.add(high < nearMax ? high : nearMax, nearMax)
    this.asked = []
    // The answer may have been issued before these timestamps arrived. So it can prove that they are not far, but not
    // that they are.
    for (const { high } of this.unasked) if (high <= nearMax) this.add(high, nearMax)
    this.unasked = this.unasked.filter(({ high }) => high > nearMax)
  }
}
