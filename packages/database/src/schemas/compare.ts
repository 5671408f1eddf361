/** Compares values by their content. */

import { copyOf, encodeExactly, isPlainDate } from "@reefkv/format/internal"

// An import of `node:util` makes Node load its streams and threads too, which slows the start.
export const isEqual: (a: unknown, b: unknown) => boolean = process.getBuiltinModule("node:util").isDeepStrictEqual

/** The input of a schema need not be storable: it may turn a URL into text. */
export const orElse = <A>(encode: () => A, otherwise: A): A => {
  try {
    return encode()
  } catch {
    return otherwise
  }
}

/** A copy, unless it would differ from the value, as for an instance of a class. */
export const ownCopyOf = (value: unknown): unknown => {
  if (typeof value !== "object" || value === null) return value
  if (isPlainDate(value)) return new Date(value.getTime())
  const copy = orElse(() => copyOf(value), value)
  return isEqual(copy, value) ? copy : value
}

/** A text for maps that values with the same encoding share. It is empty if the value cannot be stored. */
export const contentOf = (value: unknown): string =>
  typeof value === "symbol" ? "" : orElse(() => Buffer.from(encodeExactly(value)).toString("latin1"), "")
