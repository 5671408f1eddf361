/**
 * Keeps a new unique index from missing the old rows. A read does not run every transform, so such a row can lack a
 * field that the schema would compute at its next write. Another row could meanwhile take that value.
 */

import type { OnEvent } from "../../events/events.ts"
import { lacksField } from "../../format/gaps.ts"
import { unpackKey } from "../../format/key.ts"
import { join, type Row, rowsOf } from "../../format/layout.ts"
import { parentFieldsOf } from "../../schemas/migrations/withStoredParents.ts"
import { memoized } from "../../schemas/tree/Schema.ts"
import { outputOfStored } from "../../schemas/unknownFields/hidden.ts"
import { inDoubt } from "../../schemas/validation/validated.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { declaredFieldsOf, fieldsOf, type Index } from "../definitions/indexEntries.ts"
import { valueToStore } from "../rows/readValue.ts"
import { mayBeComputed, valuesOf } from "../shapes/indexDefaults.ts"
import { declaredNameOf } from "../shapes/twinIndex.ts"
import type { OnAbsent } from "./backfill.ts"

/** Returns the fields of these indexes that the definition declares unique, and that a transform may compute. */
export const computedUniqueIn = (definition: AnyCollection, indexes: ReadonlyArray<Index>): ReadonlyArray<string> =>
  indexes
    .flatMap(({ field, isUnique }) => (isUnique ? fieldsOf(declaredNameOf(field)) : []))
    .filter(
      (field) =>
        declaredFieldsOf(definition.unique).includes(field) &&
        // A transform never gives an old row a parent; see withStoredParents.ts.
        !parentFieldsOf(definition).includes(field) &&
        mayBeComputed(definition.schema, field)
    )

/** Throws if the schema computes one of the fields for a row that lacks it. `value` is the row as a read gives it. */
export const refuseUncomputed = async (
  { keyTypes, name: collection, schema }: AnyCollection,
  fields: ReadonlyArray<string>,
  packed: Uint8Array,
  value: unknown
): Promise<void> => {
  const lacking = fields.filter((field) => lacksField(value, field))
  if (lacking.length === 0) return
  const output = await outputOfStored(schema, value)
  const countIn = (row: unknown, field: string) => valuesOf(row, field)?.length ?? 0
  const field = lacking.find((one) => countIn(output, one) > countIn(value, one))
  if (field === undefined) return
  const problem =
    "is unique and computed by the schema, but this row does not store it. Append a migration that computes it, and call db.indexed"
  throw inDoubt([field], problem, { collection, key: unpackKey(packed, keyTypes) })
}

/** Returns the check of a backfill for rows that lack a field. It refuses a unique index, and reports any other once. */
export const absenceCheckOf = (definition: AnyCollection, onEvent: OnEvent): OnAbsent => {
  const { name: collection, schema } = definition
  const reported = new Set<string>()
  const computedIn = memoized((index: Index) => computedUniqueIn(definition, [index]))
  const refuse = async (field: string, packed: Uint8Array, row: Row) =>
    refuseUncomputed(definition, [field], packed, await valueToStore(definition, row, join(rowsOf(collection), packed)))
  return (index, field, packed, row) => {
    if (computedIn(index).includes(field)) return refuse(field, packed, row)
    if (reported.has(field)) return undefined
    reported.add(field)
    const message = `some rows have no ${field}, so its new index does not find them. If a transform computes ${field}, append a migration that gives it to the old rows`
    if (mayBeComputed(schema, field)) onEvent({ type: "index-unused", collection, field, message })
    return undefined
  }
}
