/** Makes the value of a row for the program. Where a later write may need it, its objects carry their base. */
import type { KvSnapshot } from "@reefkv/client/facade"
import { decodeRow, decodeValue, type Row } from "@reefkv/format"
import { onRowsRead } from "../../common/CallMeter.ts"
import { hasExpired } from "../../common/storedRows.ts"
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

/**
 * The value of the row that `view` has under `key`, or undefined if it is missing or has expired. Returns a promise only
 * for a row with a TTL, an asynchronous schema, or an error. It never throws, so a caller can await many results at once.
 */
export const valueIn = (
  access: Pick<ReadAccess, "shapes">,
  definition: AnyCollection,
  view: KvSnapshot,
  key: Uint8Array,
  bytes: Uint8Array | undefined
): unknown => {
  if (bytes === undefined) return undefined
  onRowsRead(view, 1)
  try {
    const row = decodeRow(bytes)
    if (row.expiresMs === Number.POSITIVE_INFINITY) return handedOut(access, definition, row, key)
    return hasExpired(key, row, view).then((isExpired) =>
      isExpired ? undefined : handedOut(access, definition, row, key)
    )
  } catch (error) {
    return Promise.reject(error)
  }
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
