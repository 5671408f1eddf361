/** Checks and encodes a value whose key is in its `keyFields`. */
import { orElse } from "../schemas/compare.ts"
import type { Wait } from "../schemas/validated.ts"
import { keyInInput, keyInOutput } from "./keyFields.ts"
import type { PackedRow } from "./PackedRows.ts"
import { putValue } from "./putValue.ts"
import type { ReadAccess } from "./ReadAccess.ts"
import type { RowWriter } from "./RowWriter.ts"
import { packedKey } from "./rowKeys.ts"

export interface KeyedRow extends PackedRow {
  readonly output: unknown
}

/** No row has this key, so no read of a key counts as the origin of the value. */
const noKey = new Uint8Array()

/** The schema's output decides the key. Returns a promise only if `putValue` does. */
export const keyedRow = (
  { definition, encode, rows }: RowWriter,
  reads: ReadAccess | undefined,
  value: unknown,
  wait?: Wait
): KeyedRow | Promise<KeyedRow> => {
  const { name: collection } = definition
  const given = keyInInput(definition, value)
  const packed = given === undefined ? noKey : orElse(() => packedKey(rows, definition, given), noKey)
  const use = (output: unknown): KeyedRow => {
    const key = keyInOutput(definition, output)
    return { packed: packedKey(rows, definition, key), encoded: encode(output, { collection, key }), output }
  }
  return putValue(reads, definition, packed, value, { collection, ...(given && { key: given }) }, use, wait)
}
