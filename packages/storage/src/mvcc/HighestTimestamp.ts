/**
 * The highest timestamp of some requests, without the far ones. A timestamp is *far* if it is more than a minute beyond
 * one that the scheduler has issued after its request arrived. Until that answer it is *pending*, and counts.
 *
 * One maximum of the pending timestamps would not do: a far one would cover an ordinary one, and both would be dropped.
 */
import { composeTimestamp } from "@reefkv/wire"
import { firstNotBelow } from "@reefkv/wire/internal"

/** A timestamp that is more than this beyond the scheduler's is far. */
export const farDistance: bigint = composeTimestamp(60_000, 0)

/** Pending timestamps share a span if they are this close to its lowest one. */
const spanWidth: bigint = composeTimestamp(1_000, 0)
/**
 * The maximum number of spans for one answer of the scheduler. Beyond it the highest two are joined, so far timestamps
 * displace only each other, unless the scheduler has been silent during an hour of ordinary reads.
 */
export const spansMax = 4_096

interface Span {
  readonly low: bigint
  high: bigint
}

/** `spans` are in ascending order, and do not overlap. */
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
  /** Pending timestamps that arrived before the current request to the scheduler, and those that arrived later. */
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

  /** No timestamp up to `nearMax` is far. Returns true if this one is pending. */
  add(ts: bigint, nearMax: bigint): boolean {
    if (ts <= this.near) return false
    if (ts > nearMax) addTo(this.unasked, ts)
    else this.near = ts
    return ts > nearMax
  }

  /** Call it before each request to the scheduler. Only one request may be outstanding. */
  onAsked(): void {
    // Left only if the last request was interrupted. Without its answer they have to count.
    this.near = higher(this.near, this.asked.at(-1)?.high ?? 0n)
    this.asked = this.unasked
    this.unasked = []
  }

  /** `nearMax` is the scheduler's answer plus `farDistance`. */
  onAnswered(nearMax: bigint): void {
    // A span that crosses the limit can hold any timestamp up to it.
    for (const { high, low } of this.asked) if (low <= nearMax) this.add(high < nearMax ? high : nearMax, nearMax)
    this.asked = []
    // This answer may be older than these timestamps, so it can show only that they are near.
    for (const { high } of this.unasked) if (high <= nearMax) this.add(high, nearMax)
    this.unasked = this.unasked.filter(({ high }) => high > nearMax)
  }
}
