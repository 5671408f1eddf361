/**
 * A pair of counters in a store's data directory that increase as the store runs. A directory with a lower mark is
 * therefore an older copy.
 */
import type * as metapb from "./generated/metapb.ts"

export type StoreMark = Pick<metapb.StoreRun, "starts" | "steps">

export const isMarkBehind = (mark: StoreMark, other: StoreMark): boolean =>
  mark.starts < other.starts || (mark.starts === other.starts && mark.steps < other.steps)
