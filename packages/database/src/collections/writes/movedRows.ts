/**
 * Hidden fields stay at their key. A program that writes the object of a read to another key of its collection probably
 * moves or swaps rows, and would give one row the hidden fields of another. So that write is refused if either row has
 * hidden fields. It is recognised by the object's base, which a copy and a row without unknown parts do not have.
 */

import { mapKey } from "@reefkv/wire"
import { CollectionError, type CollectionErrorDetails } from "../../errors/errors.ts"
import { join, rowsOf } from "../../format/layout.ts"
import { baseOf } from "../../schemas/values/bases.ts"
import { orElse } from "../../schemas/values/compare.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { packedKey } from "../keys/rowKeys.ts"

/** Returns whether a read of the collection has returned `value` for another key than that of the write. */
export const isMoved = (definition: AnyCollection, value: unknown, { key }: CollectionErrorDetails): boolean => {
  const source = baseOf(value)?.source
  if (source?.storedKey === undefined || source.name !== definition.name) return false
  const rows = rowsOf(definition.name)
  // In `create`, the key can be missing or invalid until the schema has run. A row that was read has a valid key.
  return (
    key === undefined || orElse(() => mapKey(join(rows, packedKey(rows, definition, key))) !== source.storedKey, true)
  )
}

/** Throws if the read that has returned one of the rows has hidden a field. */
export const refuseHidden = (rows: ReadonlyArray<unknown>, details: CollectionErrorDetails): void => {
  const [field] = rows.flatMap((row) => baseOf(row)?.hidden ?? [])
  if (field === undefined) return
  const problem = `the value was read at another key, but the undeclared field ${field} cannot move to or from that key. To move whole rows, use a definition with unchecked(). To give the field up, pass { fresh: true } to put`
  throw new CollectionError("invalid-value", problem, { ...details, field })
}
