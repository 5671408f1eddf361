/** The value of a stored row, for every kind of read. */
import { decodeValue, lacksField, type Row, stepsOf, unpackKey } from "@reefkv/format/internal"
import { andThen, memoized } from "../../schemas/Part.ts"
import { upgraded } from "../../schemas/upgraded.ts"
import { isOnPath, valueSourcesOf } from "../../schemas/valueSources.ts"
import type { Added } from "../../schemas/withDefaults.ts"
import { parentFieldsOf, withStoredParents } from "../../schemas/withStoredParents.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { declaredFieldsOf } from "../definitions/indexEntries.ts"
import type { UnstoredValues } from "../shapes/UnstoredValues.ts"

/**
 * Decodes a row, and applies migrations and defaults. `key` is the row's stored key, for error messages. Returns a
 * promise only if the schema is asynchronous.
 */
export const readValue = (
  definition: AnyCollection,
  row: Row,
  key: Uint8Array,
  shapes?: { readonly unstored: UnstoredValues }
): unknown => {
  const added: Added = []
  const value = valueToStore(definition, row, key, added)
  if (shapes === undefined || (!(value instanceof Promise) && isAsStored(definition, row, added))) return value
  return reported(shapes.unstored, definition, row, added, value)
}

const isAsStored = (definition: AnyCollection, row: Row, added: Added): boolean =>
  added.length === 0 && row.version === definition.migrations.length

const reported = (
  unstored: UnstoredValues,
  definition: AnyCollection,
  row: Row,
  added: Added,
  read: unknown
): unknown =>
  andThen(read, (value) =>
    isAsStored(definition, row, added) ? value : andThen(unstored.onRead(definition, row.version, added), () => value)
  )

/**
 * Like `readValue`, but never warns about values that are not stored. Used by callers that store the result, or do not
 * return it to the program.
 */
export const valueToStore = (
  definition: AnyCollection,
  { encoded, version }: Row,
  key: Uint8Array,
  added?: Added,
  computes = false
): unknown => {
  const { migrations } = definition
  const stored = decodeValue(encoded)
  if (version !== migrations.length) return upgraded(definition, stored, version, detailsOf(definition, key), added)
  return withStoredParents(definition, stored, added, computes || lacksAny(stored, computedOf(definition)))
}

const lacksAny = (stored: unknown, fields: ReadonlyArray<string>): boolean => {
  for (let i = 0; i < fields.length; i++) if (lacksField(stored, fields[i]!)) return true
  return false
}

/**
 * The indexed fields that a transform may compute. If a stored row lacks one of these fields, the read must compute it.
 */
const computedOf = memoized((definition: AnyCollection) =>
  declaredFieldsOf([...definition.unique, ...definition.index]).filter((field) => {
    if (parentFieldsOf(definition).includes(field)) return false
    const parent = stepsOf(field)?.slice(0, -1) ?? []
    return valueSourcesOf(definition.schema).some((source) => source.make === undefined && isOnPath(source, parent))
  })
)

const detailsOf =
  ({ keyTypes, name: collection }: AnyCollection, key: Uint8Array) =>
  () => ({
    collection,
    key: unpackKey(key, ["string", "bigint", ...keyTypes]).slice(2)
  })
