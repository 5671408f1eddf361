/** Keys that belong to no collection, so their parts can have any type. */

import { counterKey, type KeyPart, keyBytesMax, lockKey, problemOf } from "@reefkv/format"
import { CollectionError, tooLong } from "./errors.ts"

/** Checks the key and returns its stored form. `kind` says what it is the key of. */
export const storedKey = (key: ReadonlyArray<KeyPart>, kind: "counter" | "lock"): Uint8Array => {
  const details = { collection: kind }
  if (!Array.isArray(key) || key.length === 0) {
    throw new CollectionError("invalid-key", 'a key is an array, like ["visits"]', details)
  }
  for (const part of key) {
    const problem = problemOf(part)
    if (problem !== undefined) throw new CollectionError("invalid-key", problem, { ...details, key })
  }
  const packed = kind === "counter" ? counterKey(key) : lockKey(key)
  if (packed.length <= keyBytesMax) return packed
  throw new CollectionError("invalid-key", tooLong("the key", packed.length, keyBytesMax), details)
}
