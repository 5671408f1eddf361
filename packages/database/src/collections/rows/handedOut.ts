/** Makes the value of a row for the program. Where a later write may need it, its objects carry their base. */
import { decodeValue, type Row } from "@reefkv/format"
import { attachBases } from "../../schemas/bases.ts"
import { needsBase } from "../../schemas/quickChecks.ts"
import { isSampled, type MissingFields } from "../shapes/MissingFields.ts"
import type { AnyCollection } from "../shapes/shapes.ts"
import type { ReadAccess } from "./ReadAccess.ts"
import { readValue } from "./readValue.ts"

/** Works like `readValue`, and reports missing fields. A list passes the `position` of the row. */
export const handedOut = (
  { shapes }: Pick<ReadAccess, "shapes">,
  definition: AnyCollection,
  row: Row,
  key: Uint8Array,
  position = 0
): unknown => {
  const value = readValue(definition, row, key, shapes)
  const missing = isSampled(position) ? shapes.missing : undefined
  if (value instanceof Promise) return value.then((ready) => checked(missing, definition, ready, key))
  return checked(missing, definition, value, key)
}

const checked = (
  missing: MissingFields | undefined,
  definition: AnyCollection,
  value: unknown,
  key: Uint8Array
): unknown => {
  missing?.check(definition, value, key)
  return withBases(definition, value)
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
