/** Makes the value of a row for the program. Where a later write may need it, its objects carry their base. */
import { decodeValue, type Row } from "@reefkv/format"
import { attachBases } from "../../schemas/bases.ts"
import { needsBase } from "../../schemas/quickChecks.ts"
import type { AnyCollection } from "../shapes/shapes.ts"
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
  return value instanceof Promise ? value.then((ready) => withBases(definition, ready)) : withBases(definition, value)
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
