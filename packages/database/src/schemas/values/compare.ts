/** Compares values by their content. */

import { isPlainDate } from "../../format/encodePlain.ts"
import { copyOf, encodeExactly } from "../../format/values.ts"

// `node:util` is not imported, because an import makes Node load its streams and threads too, which slows down the
// start.
export const isEqual: (a: unknown, b: unknown) => boolean = process.getBuiltinModule("node:util").isDeepStrictEqual

/**
 * Returns the result of `encode`, or `otherwise` if it throws. Encoding can fail because a schema's input need not be
 * storable: a schema may turn a URL into a string, for example.
 */
export const orElse = <A>(encode: () => A, otherwise: A): A => {
  try {
    return encode()
  } catch {
    return otherwise
  }
}

/**
 * Returns a deep copy of the value. Returns the value itself if a copy would not be equal, as for an instance of a
 * class.
 */
export const ownCopyOf = (value: unknown): unknown => {
  if (typeof value !== "object" || value === null) return value
  if (isPlainDate(value)) return new Date(value.getTime())
  const copy = orElse(() => copyOf(value), value)
  return isEqual(copy, value) ? copy : value
}

/**
 * Returns a Map key that is the same for all values with the same encoding. The key is empty if the value cannot be
 * stored.
 */
export const contentOf = (value: unknown): string =>
  typeof value === "symbol" ? "" : orElse(() => Buffer.from(encodeExactly(value)).toString("latin1"), "")
