/**
 * Validates and encodes the keys of counters and locks. These keys belong to no collection, so their parts can have any
 * type.
 */

import { CollectionError, tooLong } from "../errors/errors.ts"
import { type Key, type KeyPart, problemOf } from "../format/key.ts"
import { counterKey, keyBytesMax, lockKey } from "../format/layout.ts"

/** Returns the parts of a key. A key with a single part may be given without an array. */
export const partsOf = (key: Key | KeyPart): Key => (Array.isArray(key) ? key : [key as KeyPart])

/** Validates the key of a counter or a lock, and returns its stored form. */
export const storedKey = (given: Key | KeyPart, kind: "counter" | "lock"): Uint8Array => {
  const details = { collection: kind }
  const key = partsOf(given)
  if (key.length === 0) {
    throw new CollectionError("invalid-key", 'a key must be an array, like ["visits"]', details)
  }
  for (const part of key) {
    const problem = problemOf(part)
    if (problem !== undefined) throw new CollectionError("invalid-key", problem, { ...details, key })
  }
  const packed = kind === "counter" ? counterKey(key) : lockKey(key)
  if (packed.length <= keyBytesMax) return packed
  throw new CollectionError("invalid-key", tooLong("the key", packed.length, keyBytesMax), details)
}
