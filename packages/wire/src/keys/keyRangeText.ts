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

/** For a valid text that probably means other keys: a star is no wildcard, and spaces belong to the key. */
export const rangeTextWarning = (text: string): string | undefined => {
  const shown = JSON.stringify(text)
  const star = text.indexOf("*")
  if (star >= 0) {
    return `the * in ${shown} is a character of the key, not a wildcard: write ${JSON.stringify(text.slice(0, star) || separator)}`
  }
  return /^\s|\s$|\s\.\.|\.\.\s/.test(text) ? `the spaces in ${shown} are part of the key` : undefined
}
