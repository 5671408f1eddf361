/** Arithmetic on key ranges. Runs on the worker thread too, so it must not import Effect. */
import { isBelow } from "../blocks/Block.ts"
import type { FamilyRange } from "../blocks/BlockTable.ts"

export type Bounds = Pick<FamilyRange, "start" | "end">

export const endsLater = (a: Bounds, b: Bounds): boolean => b.end !== undefined && isBelow(b.end, a.end)

/** Returns the parts of `range` outside all `holes`, in ascending order. The holes may overlap. */
export const without = <Range extends Bounds>(range: Range, holes: ReadonlyArray<Bounds>): ReadonlyArray<Range> =>
  holes.reduce<ReadonlyArray<Range>>((parts, hole) => parts.flatMap((part) => withoutOne(part, hole)), [range])

const withoutOne = <Range extends Bounds>(range: Range, hole: Bounds): ReadonlyArray<Range> => {
  if (!isBelow(range.start, hole.end) || !isBelow(hole.start, range.end)) return [range]
  return [
    ...(isBelow(range.start, hole.start) ? [{ ...range, end: new Uint8Array(hole.start) }] : []),
    ...(endsLater(range, hole) ? [{ ...range, start: new Uint8Array(hole.end!) }] : [])
  ]
}
