/** Adds the position of the offending input to the error of a call that takes many rows. */

import { CollectionError, type CollectionErrorDetails } from "../../errors/errors.ts"
import type { Key, KeyPart } from "../../format/key.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { packedKey } from "./rowKeys.ts"

/**
 * Returns whether the error is this collection's own CollectionError. Any other value that a schema or `onWrite` throws
 * must reach the program unchanged.
 */
export const isErrorOf = (collection: string, error: unknown): error is CollectionError =>
  error instanceof CollectionError && error.constructor === CollectionError && error.collection === collection

export const nodeAtPath = (index: number): string => `(at index ${index} of the input)`

const withIndex = (
  error: CollectionError,
  index: number,
  more?: Pick<CollectionErrorDetails, "position">
): CollectionError => {
  const { collection, field, issues, key, message, reason } = error
  const details = {
    collection,
    issues,
    ...(key && { key }),
    ...(field !== undefined && { field }),
    ...("cause" in error && { cause: error.cause }),
    ...more
  }
  const { length: start } = new CollectionError(reason, "", details).message
  return new CollectionError(reason, `${message.slice(start).trimStart()} ${nodeAtPath(index)}`, details)
}

/**
 * Adds the input's `position` to an error of `createMany`. The error's key cannot identify the input, because the key
 * may be generated.
 */
export const withPosition = (collection: string, error: unknown, position: number): unknown =>
  isErrorOf(collection, error) ? withIndex(error, position, { position }) : error

/**
 * Works like `packedKey`, but an error names the key's index in the input, because a bad key may be undefined or too
 * long to show.
 */
export const packedKeyAt = (
  rows: Uint8Array,
  definition: AnyCollection,
  key: KeyPart | Key,
  index: number
): Uint8Array => {
  try {
    return packedKey(rows, definition, key)
  } catch (error) {
    throw isErrorOf(definition.name, error) ? withIndex(error, index) : error
  }
}
