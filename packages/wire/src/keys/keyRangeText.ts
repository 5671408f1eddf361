/**
 * Parses the key ranges that users write for access rights:
 *
 * - `shop/` means all keys with this prefix.
 * - `a..m` means the keys from `a` up to, but excluding, `m`.
 * - `a..` means all keys from `a` on.
 * - `..` means all keys.
 *
 * Keys use the syntax of `parseKeyText`. A key that contains two consecutive dots needs an escape: `\x2e.`.
 */
import { compareBytes, prefixEnd } from "./bytes.ts"
import type { KeyRange } from "./codec.ts"
import { parseKeyText } from "./keyText.ts"

const separator = ".."

/** Parses a key range. Throws an Error with a message for the user if the text is invalid. */
export const parseKeyRangeText = (text: string): KeyRange => {
  if (text === "") throw new Error("an empty text is no range of keys; write .. for all keys")
  const [from = "", to, ...more] = text.split(separator)
  if (to === undefined) {
    const start = parseKeyText(from)
    return { start, end: prefixEnd(start) }
  }
  const range = { start: parseKeyText(from), end: parseKeyText(to) }
  const isEmpty = range.end.length > 0 && compareBytes(range.start, range.end) >= 0
  if (more.length > 0 || isEmpty) throw new Error(`${text} is no range of keys; expected for example a..m`)
  return range
}

/**
 * Returns a warning if a valid range is probably not what the user meant: a star is not a wildcard, spaces are part of
 * the key, and an open range is not a prefix.
 */
export const rangeTextWarning = (text: string): string | undefined => {
  const shown = JSON.stringify(text)
  const star = text.indexOf("*")
  if (star >= 0) {
    return `the * in ${shown} is a character of the key, not a wildcard: write ${JSON.stringify(text.slice(0, star) || separator)}`
  }
  const [from = "", to] = text.split(separator)
  // Do not warn about a single letter, as in `m..` or `..m`, which is probably meant as a bound. A longer text is more
  // likely a prefix followed by an ellipsis.
  if (from !== "" && to === "" && !/^[^/:]$/u.test(from)) {
    return `${shown} is every key from ${JSON.stringify(from)} on, also those with other prefixes. For the keys that begin with it, write ${JSON.stringify(from)}`
  }
  if (from === "" && to !== undefined && !/^[^./]?$/u.test(to)) {
    return `${shown} is every key before ${JSON.stringify(to)}. For the keys with a prefix, write only the prefix; for all keys, ".."`
  }
  return /^\s|\s$|\s\.\.|\.\.\s/.test(text) ? `the spaces in ${shown} are part of the key` : undefined
}
