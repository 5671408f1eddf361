/**
 * The value that SQL and watches deliver for a faulty row, which is a row that `readValue` refuses. Both follow the rows
 * of all users, so a failure would stop them for everyone, and a skipped row would look like a deleted one.
 */

import { CollectionError } from "../../errors/errors.ts"
import type { Row } from "../../format/layout.ts"
import { decodeValue } from "../../format/values.ts"
import { type Fields, isFields } from "../../schemas/structure/Fields.ts"
import { isEqual } from "../../schemas/values/compare.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import type { Shapes } from "../shapes/shapes.ts"
import { uncheckedValue } from "./readValue.ts"

/** Whether an error of `readValue` is about the row alone, and not about the store or an outdated definition. */
export const isRowFault = (error: unknown): error is CollectionError =>
  error instanceof CollectionError && error.reason === "invalid-value"

/**
 * Reports the row, and returns its value with the migrations and defaults that work. A top-level field that would be
 * random stays as it is stored, and so does the whole row if a migration fails. `fault` is the error of `readValue`.
 */
export const faultyValue = async (
  definition: AnyCollection,
  row: Row,
  key: Uint8Array,
  shapes: Shapes,
  fault: CollectionError
): Promise<unknown> => {
  shapes.faultyRows.report(fault)
  const stored = decodeValue(row.encoded)
  const read = () => uncheckedValue(definition, row, key, shapes)
  try {
    return withoutRandom(await read(), await read(), stored)
  } catch (error) {
    if (isRowFault(error)) return stored
    throw error
  }
}

/** Returns the value of two reads, with the stored value in place of each top-level field in which the reads differ. */
const withoutRandom = (first: unknown, second: unknown, stored: unknown): unknown => {
  if (isEqual(first, second)) return first
  if (!isFields(first) || !isFields(second) || !isFields(stored)) return stored
  const stable: Fields = { ...first }
  for (const name of Object.keys(first)) {
    if (isEqual(first[name], second[name])) continue
    if (Object.hasOwn(stored, name)) stable[name] = stored[name]
    else delete stable[name]
  }
  return stable
}
