/** The mark of a store's data directory rises while the store runs, so a lower one belongs to an older copy. */
import type * as metapb from "./generated/metapb.ts"

export type StoreMark = Pick<metapb.StoreRun, "starts" | "steps">

export const isMarkBehind = (mark: StoreMark, other: StoreMark): boolean =>
  mark.starts < other.starts || (mark.starts === other.starts && mark.steps < other.steps)
