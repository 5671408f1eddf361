/** The index entries of rows. */
import { CollectionError } from "../common/errors.ts"
import { type KeyPart, problemOf } from "../format/key.ts"
import { entriesOf, join, keyBytesMax } from "../format/layout.ts"

export interface Index {
  readonly field: string
  readonly isUnique: boolean
}

const fieldOf = (row: unknown, field: string): unknown =>
  typeof row === "object" && row !== null ? Reflect.get(row, field) : undefined

/** The value of a field as a part of an index entry; undefined if the row is not in the index. */
export const indexedPart = (
  collection: string,
  field: string,
  value: unknown,
  key?: ReadonlyArray<KeyPart>
): KeyPart | undefined => {
  if (value === undefined || value === null) return undefined
  const problem = problemOf(value)
  if (problem === undefined) return value as KeyPart
  throw new CollectionError("invalid-value", `${field} has an index: ${problem}`, {
    collection,
    field,
    ...(key === undefined ? {} : { key })
  })
}

/**
 * The key of the entry, or undefined if the row is not in the index. `packed` is the row's key.
 *
 * With `key`, the entry is to be written, and a field that does not fit an index is a CollectionError. Without `key`, the entry of a
 * stored row is looked for. That row can be older than the index; if its field does not fit, it has no entry.
 */
export const entryOf = (
  collection: string,
  { field, isUnique }: Index,
  row: unknown,
  packed: Uint8Array,
  key?: ReadonlyArray<KeyPart>
): Uint8Array | undefined => {
  const value = fieldOf(row, field)
  if (key === undefined && problemOf(value) !== undefined) return undefined
  const part = indexedPart(collection, field, value, key)
  if (part === undefined) return undefined
  const entries = entriesOf(collection, field, part)
  const entry = isUnique ? entries : join(entries, packed)
  return key === undefined && entry.length > keyBytesMax ? undefined : entry
}
