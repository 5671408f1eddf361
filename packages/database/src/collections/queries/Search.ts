/** A search by an index, with its arguments checked. */
import type { Range } from "@reefkv/format"
import type { AnyCollection } from "../definitions/Collection.ts"

export interface Search {
  readonly definition: AnyCollection
  readonly name: string
  /** The range of the value or the prefix, without `from` and `to`. */
  readonly prefixed: Range
  /** The range of the whole search, regardless of the cursor. */
  readonly all: Range
  /** The part of `all` that follows the cursor. */
  readonly range: Range
  /** The parts of `all` that the bound `to` excludes, because the rows there lack an indexed field. */
  readonly holes: ReadonlyArray<Range>
  /**
   * The arguments that were given, out of `value`, `prefix`, `startsWith`, `from` and `to`. Each maps to its values for
   * the first fields of the index.
   */
  readonly bounds: Readonly<Record<string, ReadonlyArray<unknown>>>
  readonly reverse: boolean
  readonly isByValue: boolean
  /**
   * True if the search has a value for each field. A unique index then has at most one matching entry, whose key is
   * `all.start`.
   */
  readonly isOneValue: boolean
}
