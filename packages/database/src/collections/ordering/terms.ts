/** The option `sort` of a list or of a grouping. */
import { checkOptions } from "@reefkv/client"
import { errorIn } from "../../errors/errors.ts"
import { shown } from "../../format/shown.ts"
import type { Schema } from "../../schemas/tree/Schema.ts"
import { type Column, columnOf } from "./columns.ts"
import { compareParts, type Part } from "./order.ts"

export interface Term extends Column {
  readonly reverse: boolean
}

/**
 * The most terms of a sort, and the most sums, minimums or maximums of a group. A limit is needed because these options
 * can come from a request.
 */
export const columnsMax = 64

const termOf = ({ label, on, path }: Column, reverse: boolean): Term => ({ on, label, path, reverse })

export const termsOf = (collection: string, sort: unknown, schema?: Schema): ReadonlyArray<Term> => {
  if (!Array.isArray(sort)) throw errorIn(collection, `sort must be an array, such as ["name"], got ${shown(sort)}`)
  if (sort.length > columnsMax) throw errorIn(collection, `sort accepts at most ${columnsMax} terms`)
  return [...sort].map((term: unknown, i): Term => {
    const place = `sort[${i}]`
    if (typeof term !== "object" || term === null)
      return termOf(columnOf(collection, term, place, "sort by", schema), false)
    const { on, reverse = false } = term as { readonly on?: unknown; readonly reverse?: unknown }
    if (typeof reverse !== "boolean" && !Array.isArray(term))
      throw errorIn(collection, `${place}.reverse must be a boolean, got ${shown(reverse)}`)
    checkOptions(`${collection}: ${place}`, term, ["on", "reverse"])
    return termOf(columnOf(collection, on, `${place}.on`, "sort by", schema), reverse === true)
  })
}

/**
 * Compares two lists of sort values, in the direction of each term. Values beyond the last term are compared in
 * ascending order.
 */
export const compareByTerms = (terms: ReadonlyArray<Term>, a: ReadonlyArray<Part>, b: ReadonlyArray<Part>): number => {
  for (let i = 0; i < a.length; i++) {
    const order = compareParts(a[i] as Part, b[i] as Part)
    if (order !== 0) return i < terms.length && terms[i]!.reverse ? -order : order
  }
  return 0
}
