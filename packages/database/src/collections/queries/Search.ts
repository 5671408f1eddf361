/** A search by an index, with its arguments checked. */
import type { Range } from "../../format/layout.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import type { Ranges } from "../keys/bounds.ts"

export interface Search extends Ranges {
  readonly definition: AnyCollection
  readonly name: string
  /** The part of `all` that follows the cursor. */
  readonly range: Range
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
  /** The number of leading fields that have one value in the whole range. */
  readonly fixedFields: number
}
