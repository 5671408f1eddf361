/** Tells which input of a call with many rows has caused an error. */

import type { KeyPart } from "@reefkv/format"
import { CollectionError, type CollectionErrorDetails } from "../../common/errors.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { packedKey } from "./rowKeys.ts"

/** A schema or `onWrite` can throw anything. The program gets such errors unchanged. */
export const isErrorOf = (collection: string, error: unknown): error is CollectionError =>
  error instanceof CollectionError && error.constructor === CollectionError && error.collection === collection

export const inputAt = (index: number): string => `(at index ${index} of the input)`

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
  return new CollectionError(reason, `${message.slice(start).trimStart()} ${inputAt(index)}`, details)
}

/** For `createMany`, whose generated keys tell the caller nothing. */
export const withPosition = (collection: string, error: unknown, position: number): unknown =>
  isErrorOf(collection, error) ? withIndex(error, position, { position }) : error

/** Works like `packedKey`. A bad key may be undefined or too long to show, so the message gets its index. */
export const packedKeyAt = (
  rows: Uint8Array,
  definition: AnyCollection,
  key: KeyPart | ReadonlyArray<KeyPart>,
  index: number
): Uint8Array => {
  try {
    return packedKey(rows, definition, key)
  } catch (error) {
    throw isErrorOf(definition.name, error) ? withIndex(error, index) : error
  }
}
