/** Makes the value of a row for the program. Where a later write may need it, its objects carry their base. */
import { decodeValue, type Row } from "@reefkv/format"
import { attachBases, baseOf } from "../../schemas/bases.ts"
import { hasUnknowns, needsBase } from "../../schemas/quickChecks.ts"
import type { AnyCollection, Shapes } from "../shapes/shapes.ts"
import type { ReadAccess } from "./ReadAccess.ts"
import { readValue } from "./readValue.ts"

/** Works like `readValue`. */
export const handedOut = (
  { shapes }: Pick<ReadAccess, "shapes">,
  definition: AnyCollection,
  row: Row,
  key: Uint8Array
): unknown => {
  const value = readValue(definition, row, key, shapes)
  if (value instanceof Promise) return value.then((ready) => asRead(shapes, definition, row, key, ready))
  return asRead(shapes, definition, row, key, value)
}

const asRead = (shapes: Shapes, definition: AnyCollection, row: Row, key: Uint8Array, value: unknown): unknown => {
  if (!needsBase(definition.schema, value)) return value
  attachBases(definition, value)
  const base = hasUnknowns(definition.schema, value) ? baseOf(value) : undefined
  if (base !== undefined) shapes.recentReads.add(key, base, row.encoded.length)
  return value
}

/** What an update returns counts as read. It is decoded anew, because `value` can hold objects that the program uses as input. */
export const updatedValue = (definition: AnyCollection, encoded: Uint8Array, value: unknown): unknown =>
  definition.onWrite !== undefined || needsBase(definition.schema, value)
    ? withBases(definition, decodeValue(encoded))
    : value

const withBases = (definition: AnyCollection, value: unknown): unknown => {
  if (needsBase(definition.schema, value)) attachBases(definition, value)
  return value
}
