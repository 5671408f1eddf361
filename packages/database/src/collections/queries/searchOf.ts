/** Checks the arguments of a search by an index. */
import {
  entryStart,
  fieldCountOf,
  indexOf,
  optionsOfIndex,
  plainNameOf,
  type Range,
  shown,
  tuplesWith
} from "@reefkv/format/internal"
import { errorIn } from "../../errors/errors.ts"
import { memoized } from "../../schemas/Part.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { fieldsOf, type IndexFields, indexing, nameOf } from "../definitions/indexEntries.ts"
import { within } from "../keys/cursors.ts"
import { checkedText, textsWith } from "../keys/rowKeys.ts"
import type { Search } from "./Search.ts"

/**
 * The bounds of a search. Each is a single value for an index on one field, or an array of values for an index on
 * several fields.
 */
type Bounds = Partial<Record<"from" | "prefix" | "startsWith" | "to", unknown>>

/** Validates the arguments of `by` (a value) or `listBy` (bounds), and returns the search. */
export const searchOf = (
  definition: AnyCollection,
  fields: IndexFields,
  wanted: { readonly value: unknown } | Bounds,
  reverse = false
): Search => searchIn(definition, nameAmong(definition, fields, "index"), wanted, reverse)

const searchIn = (
  definition: AnyCollection,
  name: string,
  wanted: { readonly value: unknown } | Bounds,
  reverse: boolean
): Search => {
  const { all, bounds, holes, prefixed } = rangesOf(definition.name, name, wanted)
  const isByValue = "value" in wanted
  const isOneValue = isByValue && hasEachField(name, wanted.value)
  return { definition, name, prefixed, all, range: all, holes, bounds, reverse, isByValue, isOneValue }
}

/** Checks the arguments of `getBy`. */
export const uniqueSearchOf = (definition: AnyCollection, fields: IndexFields, value: unknown): Search => {
  const name = nameAmong(definition, fields, "unique index")
  // `getBy` needs a non-null value for each field, because even in a unique index several rows can lack a field.
  if (!hasEachField(name, value)) {
    const needed = fieldsOf(name).length === 1 ? "a value for" : "an array with a value for each field of"
    throw errorIn(definition.name, `getBy needs ${needed} ${plainNameOf(name)}`)
  }
  return searchIn(definition, name, { value }, false)
}

const hasEachField = (name: string, value: unknown): boolean => {
  const length = fieldCountOf(name)
  if (length === 1) return value !== null || !optionsOfIndex(name).nulls
  return Array.isArray(value) && value.length === length && !value.includes(undefined) && !value.includes(null)
}

const namesOf = memoized(({ index, unique }: AnyCollection) => ({
  index: [...unique, ...index].map(nameOf),
  "unique index": unique.map(nameOf)
}))

const nameAmong = (definition: AnyCollection, fields: IndexFields, kind: "index" | "unique index"): string => {
  const names = namesOf(definition)[kind]
  const isNamed =
    typeof fields === "string" || (Array.isArray(fields) && fields.every((one) => typeof one === "string"))
  const name = isNamed ? nameOf(fields) : shown(fields)
  const stored = names.find((one) => plainNameOf(one) === name)
  if (stored !== undefined) return stored
  const available = names.map((one) => quoted(plainNameOf(one))).join(", ")
  const advice = names.length === 0 ? "the collection has none" : `available: ${available}`
  throw errorIn(definition.name, `there is no ${kind} on ${isNamed ? quoted(name) : name}; ${advice}`)
}

/**
 * Quotes an index name for a message. The name of an index on several fields is a JSON array, which is already quoted.
 */
const quoted = (name: string): string => (name.startsWith('["') ? name : shown(name))

const rangesOf = (
  collection: string,
  name: string,
  wanted: { readonly value: unknown } | Bounds
): Pick<Search, "all" | "bounds" | "holes" | "prefixed"> => {
  const length = fieldCountOf(name)
  const bounds: Record<string, ReadonlyArray<unknown>> = {}
  const startOf = (given: unknown, bound?: string): Uint8Array => {
    const values = length === 1 ? [given] : given
    if (!Array.isArray(values) || values.length > length) {
      throw errorIn(collection, `the index of ${plainNameOf(name)} takes an array of up to ${length} values`)
    }
    if (values.length > 0 && (values[0] === undefined || values[0] === null)) {
      const rows = `rows without ${fieldsOf(name)[0]}`
      if (!optionsOfIndex(name).nulls) throw errorIn(collection, `${rows} are not in its index`)
      // Require an explicit null, so that a variable that was never set does not find the rows without a value.
      if (values[0] === undefined) throw errorIn(collection, `the value is undefined; search for null to find ${rows}`)
    }
    if (bound !== undefined) bounds[bound] = [...values]
    return indexing({ collection }, () => entryStart(collection, name, values))
  }
  if ("value" in wanted) {
    const all = tuplesWith(startOf(wanted.value, "value"))
    return { all, bounds, holes: [], prefixed: all }
  }
  const { from, prefix, startsWith, to } = wanted
  const textRange = (): Range => {
    const text = checkedText(collection, startsWith)
    const before: ReadonlyArray<unknown> = Array.isArray(prefix) ? prefix : []
    if (before.length < length) return textsWith(startOf(length === 1 ? text : [...before, text], "startsWith"))
    throw errorIn(collection, `startsWith needs a field after the prefix, and ${plainNameOf(name)} has no more`)
  }
  const head = prefix === undefined ? indexOf(collection, name) : startOf(prefix, "prefix")
  const prefixed = startsWith === undefined ? tuplesWith(head) : textRange()
  let all = within(prefixed, {
    start: from === undefined ? prefixed.start : startOf(from, "from"),
    end: to === undefined ? prefixed.end : startOf(to, "to")
  })
  // Exclude nulls from a range with an upper bound, because as in SQL, null is not less than any value. Otherwise
  // deleting all rows before a date would also delete the rows without a date.
  const holes: Array<Range> = []
  const { from: lower = [], to: upper = [] } = bounds
  for (let at = optionsOfIndex(name).nulls ? 0 : 1; at < upper.length; at++) {
    if (lower[at] === null || upper[at] === null || upper[at] === undefined) continue
    const nulls = tuplesWith(entryStart(collection, name, [...upper.slice(0, at), null]))
    // If the range starts at lower values of the earlier fields, the nulls lie in its middle and become a hole.
    if (Buffer.compare(all.start, entryStart(collection, name, upper.slice(0, at))) < 0) holes.push(nulls)
    else all = within(all, { start: nulls.end, end: all.end })
  }
  return { all, bounds, holes, prefixed }
}
