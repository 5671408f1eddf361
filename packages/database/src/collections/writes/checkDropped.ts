/** Compares a written row with what the program has given and what the row replaces. It uses only what the write has read anyway. */
import { decodeValue, type Row } from "@reefkv/format"
import { CollectionError } from "../../common/errors.ts"
import { droppedFields } from "../../schemas/droppedFields.ts"
import { isUnchecked } from "../../schemas/parts.ts"
import { mayHaveUnknowns } from "../../schemas/quickChecks.ts"
import { run } from "../../schemas/steps.ts"
import { migrated } from "../../schemas/upgraded.ts"
import type { Origin } from "../rows/PackedRows.ts"
import type { RowStore } from "../rows/writeRow.ts"
import type { AnyCollection } from "../shapes/shapes.ts"
import { noteDropped } from "./droppedFieldEvents.ts"

/** `stored` is the decoded value of the row, and may be changed. Undefined if a migration fails, because a put can replace such a row. */
const newestFormOf = ({ migrations, name }: AnyCollection, version: number, stored: unknown): unknown => {
  if (version === migrations.length) return stored
  try {
    return migrated(migrations, stored, version, migrations.length, () => ({ collection: name }))
  } catch (error) {
    if (error instanceof CollectionError) return undefined
    throw error
  }
}

/** Adds the row that a write has read for its index entries, unless it has no unknown part. `value` is its decoded value. */
export const withReplaced = (
  definition: AnyCollection,
  origin: Origin | undefined,
  { version }: Row,
  value: unknown
): Origin | undefined => {
  if (origin?.isFresh === true || origin?.replaced !== undefined || isUnchecked(definition.schema)) return origin
  const replaced = newestFormOf(definition, version, value)
  return overValue(definition, origin, replaced)
}

/** The same for a value in the newest form. */
export const overValue = (
  { schema }: AnyCollection,
  origin: Origin | undefined,
  replaced: unknown
): Origin | undefined => {
  if (replaced === undefined || origin?.isFresh === true) return origin
  return origin !== undefined || mayHaveUnknowns(schema, replaced) ? { ...origin, replaced } : undefined
}

/** Call it after the row is written. `version` is that of `encoded`. */
export const checkDropped = async (
  store: RowStore,
  definition: AnyCollection,
  encoded: Uint8Array,
  version: number,
  { given, isFresh, replaced: stored }: Origin
): Promise<void> => {
  if (isFresh === true) return
  const result = newestFormOf(definition, version, decodeValue(encoded))
  const dropped = await run(droppedFields({ source: definition, stored, given: given ?? result, result }))
  noteDropped(store.inner ?? store, definition.name, dropped)
}
