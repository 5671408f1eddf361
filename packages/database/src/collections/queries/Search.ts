/** A search by an index, with its arguments checked. */
import type { Range } from "@reefkv/format"
import type { AnyCollection } from "../definitions/Collection.ts"

export interface Search {
  readonly definition: AnyCollection
  readonly name: string
  /** The range of the value or the prefix, without `from` and `to`. */
  readonly prefixed: Range
  /** The range of all pages. */
  readonly all: Range
  /** What is left of it after the cursor. */
  readonly range: Range
  /** The parts of `all` that `to` leaves out, because their rows lack a field. */
  readonly holes: ReadonlyArray<Range>
  /** Those of `value`, `prefix`, `startsWith`, `from` and `to` that are given, each with its values for the first fields. */
  readonly bounds: Readonly<Record<string, ReadonlyArray<unknown>>>
  readonly reverse: boolean
  readonly isByValue: boolean
  /** It has a value for each field, so a unique index has at most one entry for it: `all.start`. */
  readonly isOneValue: boolean
}
