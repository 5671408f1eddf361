/** The types that a schema states for the fields of its indexes. */

import { isBytes } from "@reefkv/wire"
import { fieldsOfIndex, stepsOf } from "../../format/indexPaths.ts"
import { basicTypesAt } from "../../schemas/structure/basicTypesAt.ts"
import { memoized, type Schema } from "../../schemas/tree/Schema.ts"
import type { BasicType } from "../../schemas/tree/SchemaNode.ts"
import type { AnyCollection } from "./Collection.ts"
import { nameOf } from "./indexEntries.ts"

/** Maps each type that an index can hold to the type as which it is sorted. */
const sortTypes: ReadonlyMap<BasicType, string> = new Map([
  ["string", "string"],
  ["number", "number"],
  ["date", "number"],
  ["bigint", "bigint"],
  ["boolean", "boolean"]
])

/** Returns the type name of an indexed value or a search value. Any object is bytes or a date, because others are refused. */
export const typeOf = (value: unknown): string =>
  typeof value !== "object" ? typeof value : isBytes(value) ? "bytes" : "date"

export interface TypedField {
  readonly field: string
  /** The types that the schema states. */
  readonly stated: ReadonlyArray<string>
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
  return { field, stated, accepted: new Set(accepted) }
}

/** The fields of each index, by its stored name. */
export const typedFieldsOf = memoized(({ index, schema, unique }: AnyCollection) => {
  const names = [...unique, ...index].map(nameOf)
  return new Map(names.map((name) => [name, fieldsOfIndex(name).map((field) => typedField(schema, field))]))
})
