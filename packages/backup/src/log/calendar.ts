/**
 * Converts between the database's time and dates. The log records *spans* of the database's time, in which a writer saw the clock
 * run evenly. Between two spans the clock was set, or no writer ran. After a clock that was a year ahead for a moment:
 *
 *   time   ├─ offset 0 ─┤ · · · a year · · · ├offset 0┤├── offset 1 year ──▶
 *   date   May 1     May 9                   next May   May 9
 */
import { physicalMsOf } from "@reefkv/wire"
import type { Span } from "./LogObject.ts"

/** Two readings of one clock offset can differ by this. */
const noiseMs = 100
/** A round of the writer can differ from its measured length by this without a step, because a timestamp takes time to arrive. */
const delayMsMax = 2_000
/** Every object of the log has all spans. So only the longest breaks between spans of one clock offset are kept. */
const breaksMax = 8
const spansMax = 64

export const isSameOffset = (aMs: number, bMs: number): boolean => Math.abs(aMs - bMs) <= noiseMs

/**
 * Adds a reading of the time. `measuredMs` have passed since the reading before, or 0 if that is not known. A step can have
 * happened at any moment of them, so they belong to both spans.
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

/** The spans that the times from `timestamp` on need. */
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
  // An earlier release has recorded no clock offset. A time after the first recorded date must have had one.
  if (first === undefined || ms < first.fromMs - first.leadMs) return 0
  return (spans.find(({ untilMs }) => ms < untilMs) ?? spans.at(-1) ?? first).leadMs
}

/** What the clock showed at a timestamp, in Unix milliseconds. */
export const dateOf = (head: Recorded, timestamp: bigint): number =>
  physicalMsOf(timestamp) - clockOffsetAt(head, physicalMsOf(timestamp))

/** Unix milliseconds. Both ends can be restored. */
export interface Interval {
  readonly from: number
  readonly until: number
}

/** The dates of an interval of the database's time. Where the clock was set back, a new interval begins. */
export const datesOf = (head: Recorded, { from, until }: Interval): ReadonlyArray<Interval> => {
  const { spans = [] } = head
  const dates: Array<Interval> = []
  let fromDate = from - clockOffsetAt(head, from)
  for (const [index, { leadMs, untilMs }] of spans.entries()) {
    const next = spans[index + 1]
    if (next === undefined || untilMs <= from || untilMs > until || isSameOffset(leadMs, next.leadMs)) continue
    const nextDate = Math.min(until, Math.max(untilMs, next.fromMs)) - next.leadMs
    // A clock that was behind has not shown the dates up to its correction.
    if (nextDate >= untilMs - leadMs && dates.length === 0) continue
    dates.push({ from: fromDate, until: untilMs - leadMs })
    fromDate = nextDate
  }
  return [...dates, { from: fromDate, until: until - clockOffsetAt(head, until) }]
}

/** The times of the database that a date can mean, in ascending order. There is at least one. */
export const timesOf = ({ spans = [] }: Recorded, dateMs: number): ReadonlyArray<number> => {
  const shown: Array<number> = []
  /** The date lies in a break. That says nothing if the clock came to the date again, because the break was then a wrong step. */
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
