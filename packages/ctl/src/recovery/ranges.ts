/** Key ranges with bounds in hex, as PD and the stores print them. An empty end is +∞. */
import { firstNotBelow } from "@reefkv/wire"

export interface HexRange {
  readonly start: string
  readonly end: string
}

const endsBefore = (end: string, key: string): boolean => end !== "" && end <= key

export const overlap = (a: HexRange, b: HexRange): boolean => !endsBefore(a.end, b.start) && !endsBefore(b.end, a.start)

/** The parts of `range` that none of `taken` covers, from left to right. */
export const without = (range: HexRange, taken: ReadonlyArray<HexRange>): ReadonlyArray<HexRange> => {
  const parts: Array<HexRange> = []
  let { start } = range
  for (const one of taken.filter((other) => overlap(other, range)).sort((a, b) => (a.start < b.start ? -1 : 1))) {
    if (one.start > start) parts.push({ start, end: one.start })
    if (one.end === "") return parts
    if (one.end > start) start = one.end
  }
  if (range.end === "" || start < range.end) parts.push({ start, end: range.end })
  return parts
}

export const allKeys: HexRange = { start: "", end: "" }

export const byStart = (a: HexRange, b: HexRange): number => (a.start < b.start ? -1 : a.start > b.start ? 1 : 0)

const laterEnd = (a: string, b: string): string => (a === "" || b === "" ? "" : a > b ? a : b)

/** The keys that two overlapping ranges have in common. */
export const common = (a: HexRange, b: HexRange): HexRange => ({
  start: a.start > b.start ? a.start : b.start,
  end: laterEnd(a.end, b.end) === a.end ? b.end : a.end
})

/**
 * Returns a search for the ranges that overlap a given one, from left to right. Comparing every region with every other
 * would take minutes in a large cluster.
 */
export const overlapSearch = <A extends HexRange>(ranges: ReadonlyArray<A>): ((range: HexRange) => Array<A>) => {
  const sorted = ranges.toSorted(byStart)
  /** For each position, the highest end of the ranges up to it. */
  const reach: Array<string> = []
  for (const { end } of sorted) reach.push(laterEnd(reach.at(-1) ?? end, end))
  return (range) => {
    const low = firstNotBelow(sorted.length, (at) => endsBefore(reach[at]!, range.start))
    const found: Array<A> = []
    for (let at = low; at < sorted.length && !endsBefore(range.end, sorted[at]!.start); at++) {
      if (overlap(sorted[at]!, range)) found.push(sorted[at]!)
    }
    return found
  }
}
