/** The index entries of rows. */

import { indexOf, join, type KeyPart, keyBytesMax, kindOf, packKey, problemOf } from "@reefkv/format"
import { isBytes } from "@reefkv/wire"
import { CollectionError } from "../common/errors.ts"

/** A field, or several: rows are in the order of the first one, then of the second. */
export type IndexFields = string | ReadonlyArray<string>

export interface Index {
  /** Its stored name; see `nameOf`. */
  readonly field: string
  readonly isUnique: boolean
}

/** The stored name of an index: its field, or its fields as a JSON array. */
export const nameOf = (fields: IndexFields): string => (Array.isArray(fields) ? JSON.stringify(fields) : String(fields))

export const fieldsOf = (name: string): ReadonlyArray<string> => (/^\[".*","/s.test(name) ? JSON.parse(name) : [name])

const fieldOf = (row: unknown, field: string): unknown =>
  typeof row === "object" && row !== null ? Reflect.get(row, field) : undefined

/** A date is ordered as its milliseconds. */
const orderedAs = (value: unknown): unknown =>
  typeof value === "object" && value !== null && kindOf(value) === "Date" ? (value as Date).getTime() : value

/** Why the value has no place in an index, or undefined. */
const disorderOf = (value: unknown): string | undefined => {
  if (value === undefined || value === null) return undefined
  const part = orderedAs(value)
  if (typeof value === "object" && Number.isNaN(part)) return "an invalid date has no order"
  if (typeof part !== "object" || isBytes(part)) return problemOf(part)
  return `this ${kindOf(value)} has no order; an index takes numbers, strings, bigints, booleans, dates and bytes`
}

/** The null of the tuple layer, which sorts before all other parts. */
const absent = Uint8Array.of(0)

/** The values of the first fields as the beginning of an entry. Throws CollectionError if one cannot be ordered. */
export const entryStart = (
  collection: string,
  name: string,
  values: ReadonlyArray<unknown>,
  key?: ReadonlyArray<KeyPart>
): Uint8Array => {
  let entry = indexOf(collection, name)
  for (const [i, value] of values.entries()) {
    const problem = disorderOf(value)
    if (problem !== undefined) {
      const field = fieldsOf(name)[i] ?? name
      const details = { collection, field, ...(key === undefined ? {} : { key }) }
      throw new CollectionError("invalid-value", `${field} has an index: ${problem}`, details)
    }
    entry = join(entry, value === undefined || value === null ? absent : packKey([orderedAs(value) as KeyPart]))
  }
  return entry
}

/**
 * The key of the entry, or undefined if the row lacks the first field and so is not in the index. `packed` is the row's key. As in
 * SQL, rows that lack another field are not the same for a unique index.
 *
 * With `key`, the entry is to be written, and a field that does not fit an index is a CollectionError. Without `key`, the entry of a
 * stored row is looked for. That row can be older than the index; if its field does not fit, it has no entry.
 */
export const entryOf = (
  collection: string,
  { field: name, isUnique }: Index,
  row: unknown,
  packed: Uint8Array,
  key?: ReadonlyArray<KeyPart>
): Uint8Array | undefined => {
  const values = fieldsOf(name).map((field) => fieldOf(row, field) ?? undefined)
  if (values[0] === undefined) return undefined
  if (key === undefined && values.some((value) => disorderOf(value) !== undefined)) return undefined
  const start = entryStart(collection, name, values, key)
  const entry = isUnique && !values.includes(undefined) ? start : join(start, packed)
  return key === undefined && entry.length > keyBytesMax ? undefined : entry
}
