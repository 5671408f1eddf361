/** The keys and ranges of keys that a program names, checked and as they are stored. */

import {
  join,
  type KeyPart,
  keyBytesMax,
  packKey,
  problemOf,
  type Range,
  restOf,
  rowsOf,
  tuplesWith,
  unpackKey
} from "@reefkv/format"
import { CollectionError, errorIn, tooLong } from "../common/errors.ts"
import type { Collection } from "./Collection.ts"
import { bytesOfCursor } from "./listOf.ts"
import type { FindOptions } from "./Table.ts"

type Key = ReadonlyArray<KeyPart>
type Definition = Pick<Collection<Key, never, unknown, string>, "keyTypes" | "name">

const isKeyOf = (definition: Definition, packed: Uint8Array): boolean => {
  try {
    checkedKey(definition, unpackKey(packed, definition.keyTypes))
    return true
  } catch {
    // The bytes are no tuple, or one of other types.
    return false
  }
}

export const rowKey = (rows: Uint8Array, definition: Definition, key: Key): Uint8Array =>
  join(rows, packedKey(rows, definition, key))

/** The bytes of a key, which belong behind those of `rows`. */
export const packedKey = (rows: Uint8Array, definition: Definition, key: Key): Uint8Array => {
  const packed = packKey(checkedKey(definition, key))
  const bytes = rows.length + packed.length
  if (bytes <= keyBytesMax) return packed
  throw new CollectionError("invalid-key", tooLong("the key", bytes, keyBytesMax), { collection: definition.name })
}

/** Returns the key if it has the collection's types; a prefix may have fewer parts. */
export const checkedKey = (
  { keyTypes, name: collection }: Definition,
  key: Key,
  form: "key" | "prefix" = "key"
): Key => {
  const shape = () => `[${keyTypes.join(", ")}]`
  if (!Array.isArray(key)) {
    throw new CollectionError("invalid-key", `a key is an array of ${shape()}, this is ${typeof key}`, { collection })
  }
  if (key.length > keyTypes.length || (form === "key" && key.length < keyTypes.length)) {
    throw new CollectionError("invalid-key", `a key has the parts ${shape()}`, { collection, key })
  }
  for (let index = 0; index < key.length; index++) {
    const problem = problemOf(key[index], keyTypes[index])
    if (problem !== undefined)
      throw new CollectionError("invalid-key", `part ${index + 1}: ${problem}`, { collection, key })
  }
  return key
}

/** The key of `get(...key)` and of `get(key)`. */
export const keyIn = (args: ReadonlyArray<unknown>): Key =>
  (args.length === 1 && Array.isArray(args[0]) ? args[0] : args) as Key

export const rangeOf = (
  definition: Definition,
  { cursor, from, prefix, reverse, to }: FindOptions & Partial<Record<"from" | "prefix" | "to", Key>>
): Range => {
  const { name } = definition
  const rows = rowsOf(name)
  const boundOf = (parts: Key) => join(rows, packKey(checkedKey(definition, parts, "prefix")))
  if (prefix !== undefined && (from !== undefined || to !== undefined)) {
    throw errorIn(name, "a list has a prefix, or from and to")
  }
  const all = tuplesWith(prefix === undefined ? rows : boundOf(prefix))
  const start = from === undefined ? all.start : boundOf(from)
  const end = to === undefined ? all.end : boundOf(to)
  if (cursor === undefined) return { start, end }
  const packed = bytesOfCursor(name, cursor)
  const last = join(rows, packed)
  if (!isKeyOf(definition, packed) || Buffer.compare(last, start) < 0 || Buffer.compare(last, end) >= 0) {
    throw errorIn(name, "the cursor belongs to another list")
  }
  return restOf({ start, end }, last, reverse)
}

export const checkIterable = (collection: string, call: string, given: unknown, what: string): void => {
  if (typeof given === "object" && given !== null && Symbol.iterator in given) return
  throw errorIn(collection, `${call} needs an array of ${what}, this is ${typeof given}`)
}
