/**
 * Converts between the database's time, which timestamps contain, and dates on the wall clock. The log records *spans*
 * of the database's time, in which a writer saw the clock run evenly. A *break* lies between two spans: the clock was
 * set there, or no writer ran. This example shows a clock that was a year ahead for a moment:
 *
 *   time   ├─ offset 0 ─┤ · · · a year · · · ├offset 0┤├── offset 1 year ──▶
 *   date   May 1     May 9                   next May   May 9
 */
import { physicalMsOf } from "@reefkv/wire"
import type { Span } from "./LogObject.ts"

/** Two readings of the clock offset that differ by at most this much count as equal. */
const noiseMs = 100
/**
 * Between two readings, the database's time may advance by this much more than the measured time without counting as a
 * clock jump. The tolerance allows for the latency of getting a timestamp.
 */
const delayMsMax = 2_000
/**
 * The maximum number of breaks between spans with equal clock offsets; only the longest breaks are kept. The list must
 * stay short, because every log object repeats all spans.
 */
const breaksMax = 8
const spansMax = 64

export const isSameOffset = (aMs: number, bMs: number): boolean => Math.abs(aMs - bMs) <= noiseMs

/**
 * Adds a reading of the database's time to the spans. `measuredMs` is the time since the previous reading, or 0 if that
 * is not known. If the clock has jumped, that interval is added to both the old and the new span, because the jump can
 * have happened at any moment of it.
 */
export const withReading = (
  spans: ReadonlyArray<Span>,
  { leadMs, measuredMs, nowMs }: { readonly nowMs: number; readonly leadMs: number; readonly measuredMs: number }
): ReadonlyArray<Span> => {
  const last = spans.at(-1)
  if (last === undefined) return [{ fromMs: nowMs, untilMs: nowMs, leadMs }]
  const untilMs = Math.min(nowMs, last.untilMs + measuredMs)
  if (isSameOffset(last.leadMs, leadMs) && nowMs - untilMs <= delayMsMax)
    return spans.with(-1, { ...last, untilMs: nowMs })
  return bounded([...spans.with(-1, { ...last, untilMs }), { fromMs: nowMs - measuredMs, untilMs: nowMs, leadMs }])
}

const bounded = (spans: ReadonlyArray<Span>): ReadonlyArray<Span> => {
  const breaks = spans.flatMap((span, index) => {
    const next = spans[index + 1]
    if (next === undefined || !isSameOffset(span.leadMs, next.leadMs)) return []
    return { index, ms: next.fromMs - span.untilMs, joined: { ...next, fromMs: span.fromMs } }
  })
  if (breaks.length <= breaksMax) return spans.slice(-spansMax)
  const { index, joined } = breaks.reduce((a, b) => (b.ms < a.ms ? b : a))
  return spans.toSpliced(index, 2, joined)
}

/** Returns the spans that are needed to date `timestamp` and all later times. */
export const spansSince = (spans: ReadonlyArray<Span>, timestamp: bigint): ReadonlyArray<Span> =>
  spans.slice(
    Math.max(
      0,
      spans.findLastIndex(({ untilMs }) => untilMs < physicalMsOf(timestamp))
    )
  )

interface Recorded {
  readonly spans?: ReadonlyArray<Span>
}

/** True if the span of this time may have been dropped, so that its date is not known. */
export const isForgotten = ({ spans = [] }: Recorded, ms: number): boolean =>
  spans.length >= spansMax && spans.every(({ fromMs }) => ms < fromMs)

const clockOffsetAt = ({ spans = [] }: Recorded, ms: number): number => {
  const [first] = spans
  // Assume no offset for times before the first span's date, because earlier releases recorded no spans. A time between
  // that date and the first span can only be explained by the span's offset.
  if (first === undefined || ms < first.fromMs - first.leadMs) return 0
  return (spans.find(({ untilMs }) => ms < untilMs) ?? spans.at(-1) ?? first).leadMs
}

/** Returns what the wall clock showed at a timestamp, in Unix milliseconds. */
export const dateOf = (head: Recorded, timestamp: bigint): number =>
  physicalMsOf(timestamp) - clockOffsetAt(head, physicalMsOf(timestamp))

/** An interval in Unix milliseconds. Both ends are inclusive. */
export interface Interval {
  readonly from: number
  readonly until: number
}

/**
 * Converts an interval of the database's time to intervals of dates. A new interval begins wherever the clock was set
 * back.
 */
export const datesOf = (head: Recorded, { from, until }: Interval): ReadonlyArray<Interval> => {
  const { spans = [] } = head
  const dates: Array<Interval> = []
  let fromDate = from - clockOffsetAt(head, from)
  for (const [index, { leadMs, untilMs }] of spans.entries()) {
    const next = spans[index + 1]
    if (next === undefined || untilMs <= from || untilMs > until || isSameOffset(leadMs, next.leadMs)) continue
    const nextDate = Math.min(until, Math.max(untilMs, next.fromMs)) - next.leadMs
    // Do not split the interval where a clock that was behind was corrected forward. It never showed the dates in
    // between, so they are not ambiguous.
    if (nextDate >= untilMs - leadMs && dates.length === 0) continue
    dates.push({ from: fromDate, until: untilMs - leadMs })
    fromDate = nextDate
  }
  return [...dates, { from: fromDate, until: until - clockOffsetAt(head, until) }]
}

/** Returns the database times that a date can mean, in ascending order. There is always at least one. */
export const timesOf = ({ spans = [] }: Recorded, dateMs: number): ReadonlyArray<number> => {
  const shown: Array<number> = []
  /**
   * The candidates if the date lies in a break between spans. They are dropped if a later span contains the date,
   * because the break was then a wrong jump of the clock.
   */
  let passed: ReadonlyArray<number> = [dateMs]
  /** The end of the span whose dates end closest before the date. */
  let closest = { dateMs: Number.NEGATIVE_INFINITY, ms: 0 }
  for (const [index, { fromMs, leadMs, untilMs }] of spans.entries()) {
    const ms = dateMs + leadMs
    const before = spans[index - 1]
    if (ms > untilMs && index < spans.length - 1) {
      if (untilMs - leadMs > closest.dateMs) closest = { dateMs: untilMs - leadMs, ms: untilMs }
    } else if (ms >= fromMs) {
      shown.push(ms)
      passed = []
    } else if (before === undefined) {
      passed = [dateMs, ms]
    } else if (dateMs > before.untilMs - before.leadMs) {
      const isExplained = shown.length > 0 || dateMs + spans[0]!.leadMs < spans[0]!.fromMs
      if (ms > before.untilMs || !isExplained) passed = [Math.max(ms, closest.ms)]
    }
  }
  const times = [...shown, ...passed].sort((a, b) => a - b)
  return times.filter((ms, index) => (times[index + 1] ?? Number.POSITIVE_INFINITY) - ms > noiseMs)
}
