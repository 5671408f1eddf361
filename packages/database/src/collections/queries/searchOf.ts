/** Checks the arguments of a search by an index. */

import { errorIn } from "../../errors/errors.ts"
import { entryStart, fieldCountOf } from "../../format/indexEntries.ts"
import { optionsOfIndex, plainNameOf } from "../../format/indexPaths.ts"
import { shown } from "../../format/shown.ts"
import { memoized } from "../../schemas/tree/Schema.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { fieldsOf, type IndexFields, indexing, nameOf } from "../definitions/indexEntries.ts"
import { type Ranges, rangesOf } from "../keys/bounds.ts"
import { checkedText } from "../keys/rowKeys.ts"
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
  const { all, bounds, holes, prefixed } = checkedBounds(definition.name, name, wanted)
  const isByValue = "value" in wanted
  const isOneValue = isByValue && hasEachField(name, wanted.value)
  const fixedFields = (bounds["value"] ?? bounds["prefix"])?.length ?? 0
  return { definition, name, prefixed, all, range: all, holes, bounds, reverse, isByValue, isOneValue, fixedFields }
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

/** Validates the value or the bounds, and returns them as lists of values, with their ranges. */
const checkedBounds = (
  collection: string,
  name: string,
  wanted: { readonly value: unknown } | Bounds
): Ranges & Pick<Search, "bounds"> => {
  const length = fieldCountOf(name)
  const bounds: Record<string, ReadonlyArray<unknown>> = {}
  const valuesOf = (given: unknown, bound: string): ReadonlyArray<unknown> => {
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
    bounds[bound] = [...values]
    return values
  }
  const startOf = (values: ReadonlyArray<unknown>) =>
    indexing({ collection }, () => entryStart(collection, name, values))
  const given: Bounds = "value" in wanted ? {} : wanted
  const boundOf = (bound: keyof Bounds) => (given[bound] === undefined ? undefined : valuesOf(given[bound], bound))
  const prefix = "value" in wanted ? valuesOf(wanted.value, "value") : (boundOf("prefix") ?? [])
  const startsWith = given.startsWith === undefined ? undefined : checkedText(collection, given.startsWith)
  if (startsWith !== undefined) {
    if (prefix.length === length)
      throw errorIn(collection, `startsWith needs a field after the prefix, and ${plainNameOf(name)} has no more`)
    bounds["startsWith"] = [...prefix, startsWith]
  }
  const [from, to] = [boundOf("from"), boundOf("to")]
  const nullsFrom = to !== undefined && optionsOfIndex(name).nulls ? 0 : 1
  const { all, holes, prefixed } = rangesOf<unknown>(startOf, { prefix, startsWith, from, to }, nullsFrom)
  return { all, bounds, holes, prefixed }
}
