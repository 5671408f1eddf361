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
import { errorIn } from "../../common/errors.ts"
import { memoized } from "../../schemas/Part.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { fieldsOf, type IndexFields, indexing, nameOf } from "../definitions/indexEntries.ts"
import { within } from "../keys/cursors.ts"
import { checkedText, textsWith } from "../keys/rowKeys.ts"
import type { Search } from "./Search.ts"

/** A value for an index on one field, an array of values for one on several. */
type Bounds = Partial<Record<"from" | "prefix" | "startsWith" | "to", unknown>>

/** Checks the arguments of `by`, which has a value, and of `listBy`. */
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
  // Several rows can lack a field, also in a unique index.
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

/** The name of an index on several fields is a JSON array, which has its own quotes. */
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
      // A variable that was never set must not find these rows.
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
  // As in SQL, null is not below any value. Otherwise the deletion of all rows before a date would include those without one.
  const holes: Array<Range> = []
  const { from: lower = [], to: upper = [] } = bounds
  for (let at = optionsOfIndex(name).nulls ? 0 : 1; at < upper.length; at++) {
    if (lower[at] === null || upper[at] === null || upper[at] === undefined) continue
    const nulls = tuplesWith(entryStart(collection, name, [...upper.slice(0, at), null]))
    // A range that begins at lower values of the earlier fields has these nulls in its middle.
    if (Buffer.compare(all.start, entryStart(collection, name, upper.slice(0, at))) < 0) holes.push(nulls)
    else all = within(all, { start: nulls.end, end: all.end })
  }
  return { all, bounds, holes, prefixed }
}
