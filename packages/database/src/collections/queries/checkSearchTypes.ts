/**
 * Refuses a search value or bound whose type the schema rules out for its field. An index sorts by type first, so such
 * a search would match all rows or none.
 */

import { isBytes } from "@reefkv/wire"
import { errorIn } from "../../errors/errors.ts"
import { fieldsOfIndex, plainNameOf, stepsOf } from "../../format/indexPaths.ts"
import { basicTypesAt } from "../../schemas/structure/basicTypesAt.ts"
import { memoized, type Schema } from "../../schemas/tree/Schema.ts"
import type { BasicType } from "../../schemas/tree/SchemaNode.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { nameOf } from "../definitions/indexEntries.ts"
import type { Search } from "./Search.ts"

/** Maps each type that an index can hold to the type as which it is sorted. */
const sortTypes: ReadonlyMap<BasicType, string> = new Map([
  ["string", "string"],
  ["number", "number"],
  ["date", "number"],
  ["bigint", "bigint"],
  ["boolean", "boolean"]
])

/**
 * Returns the type name of a search value. Any object is bytes or a date here, because the search has already refused
 * all other objects.
 */
export const typeOf = (value: unknown): string =>
  typeof value !== "object" ? typeof value : isBytes(value) ? "bytes" : "date"

export interface TypedField {
  readonly field: string
  /** The types that the schema states, for the message. */
  readonly stated: string
  /** The value types, as `typeOf` names them, that are comparable with the field's values. */
  readonly accepted: ReadonlySet<string>
}

/** Returns the types that a search may use for the field, or undefined if the schema does not fix the field's types. */
export const typedField = (schema: Schema, field: string): TypedField | undefined => {
  const types = basicTypesAt(schema, stepsOf(field) ?? [field])
  // A schema for objects may also accept dates and bytes.
  if (types === undefined || types.has("object")) return undefined
  const stated = [...types].filter((type) => sortTypes.has(type))
  if (stated.length === 0) return undefined
  const sorted = new Set(stated.map((type) => sortTypes.get(type)))
  const accepted = [...sortTypes].flatMap(([type, sortType]) => (sorted.has(sortType) ? [type] : []))
  return { field, stated: stated.join(" or "), accepted: new Set(accepted) }
}

/** The fields of each index, by its stored name. */
const typedFieldsOf = memoized(({ index, schema, unique }: AnyCollection) => {
  const names = [...unique, ...index].map(nameOf)
  return new Map(names.map((name) => [name, fieldsOfIndex(name).map((field) => typedField(schema, field))]))
})

/** Throws KvError for the first value of the wrong type. The message does not contain the value. */
export const checkSearchTypes = ({ bounds, definition, name }: Search): void => {
  const fields = typedFieldsOf(definition).get(name) ?? []
  for (const bound in bounds) {
    const values = bounds[bound] ?? []
    for (let at = 0; at < values.length; at++) {
      const typed = fields[at]
      const value = values[at]
      if (typed === undefined || value === undefined || value === null || typed.accepted.has(typeOf(value))) continue
      const { field, stated } = typed
      const index = plainNameOf(name)
      const what = bound === "value" ? "the value" : bound
      const message = `in a search by ${index}, ${what} has the type ${typeOf(value)}, but the schema gives ${field} the type ${stated}. Convert the value first`
      throw errorIn(definition.name, message)
    }
  }
}
