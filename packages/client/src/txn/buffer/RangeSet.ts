/** A set of key ranges. Their bounds are ids, which are keys converted to strings by `mapKey`. */
import { mapKey } from "@reefkv/wire"
import type { Range } from "../../contract/keys.ts"
import { SortedIds } from "./SortedIds.ts"

/** A string that is greater than every id, because each character of an id is at most 0xff. */
const afterAll = "\u0100"

export const endId = ({ end }: Range): string => (end.length === 0 ? afterAll : mapKey(end))
/** The least id that is greater than this one. */
export const nextId = (id: string): string => `${id}\0`
const keyOf = (id: string): Uint8Array => Uint8Array.from(id, (byte) => byte.charCodeAt(0))
export const rangeOfIds = (start: string, end: string): Range => ({
  start: keyOf(start),
  end: keyOf(end === afterAll ? "" : end)
})

export class RangeSet {
  /** The start of each range. Ranges that overlap or touch are merged. */
  private readonly starts = new SortedIds()
  private readonly ends = new Map<string, string>()

  add(start: string, end: string): void {
    let [from, to] = [start, end]
    const before = this.lastBelow(start)
    if (before !== undefined && before.end >= start) from = before.start
    for (const joined of this.starts.between(from, nextId(end), Number.POSITIVE_INFINITY)) {
      const joinedEnd = this.ends.get(joined) as string
      if (joinedEnd > to) to = joinedEnd
      this.starts.delete(joined)
      this.ends.delete(joined)
    }
    this.starts.add(from)
    this.ends.set(from, to)
  }

  has(id: string): boolean {
    const found = this.lastBelow(nextId(id))
    return found !== undefined && id < found.end
  }

  /**
   * Trims from the start of `range` (from its end, with `reverse`) the part that the set covers. Returns undefined if
   * nothing is left.
   */
  skip(range: Range, reverse: boolean): Range | undefined {
    if (this.ends.size === 0) return range
    const [start, end] = [mapKey(range.start), endId(range)]
    const found = this.lastBelow(reverse ? end : nextId(start))
    if (found === undefined || (reverse ? found.end < end : found.end <= start)) return range
    if (found.start <= start && found.end >= end) return undefined
    return reverse ? { start: range.start, end: keyOf(found.start) } : { start: keyOf(found.end), end: range.end }
  }

  private lastBelow(id: string): { readonly start: string; readonly end: string } | undefined {
    const [start] = this.starts.between("", id, 1, true)
    return start === undefined ? undefined : { start, end: this.ends.get(start) as string }
  }
}
