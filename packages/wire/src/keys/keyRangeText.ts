/**
 * Ranges of keys as people write them, for rights: `shop/` are all keys that begin with it, `a..m` those from `a` to before `m`,
 * `a..` those from `a` on, and `..` all keys. Keys have the form of `parseKeyText`. A key with two dots needs an escape: `\x2e.`.
 */
import { compareBytes, prefixEnd } from "./bytes.ts"
import type { KeyRange } from "./codec.ts"
import { parseKeyText } from "./keyText.ts"

const separator = ".."

/** Throws an Error with a message for the user. */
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

/** For a valid text that probably means other keys: a star is no wildcard, spaces belong to the key, and an open range is no prefix. */
export const rangeTextWarning = (text: string): string | undefined => {
  const shown = JSON.stringify(text)
  const star = text.indexOf("*")
  if (star >= 0) {
    return `the * in ${shown} is a character of the key, not a wildcard: write ${JSON.stringify(text.slice(0, star) || separator)}`
  }
  const [from = "", to] = text.split(separator)
  // A single letter, as in `m..` or `..m`, is a bound. A longer text is more likely a prefix, and the dots an ellipsis.
  if (from !== "" && to === "" && !/^[^/:]$/u.test(from)) {
    return `${shown} is every key from ${JSON.stringify(from)} on, also those with other prefixes. For the keys that begin with it, write ${JSON.stringify(from)}`
  }
  if (from === "" && to !== undefined && !/^[^./]?$/u.test(to)) {
    return `${shown} is every key before ${JSON.stringify(to)}. For the keys with a prefix, write only the prefix; for all keys, ".."`
  }
  return /^\s|\s$|\s\.\.|\.\.\s/.test(text) ? `the spaces in ${shown} are part of the key` : undefined
}
