/**
 * Finds stored keys in the text of an error, and names them as the program does. It works on text, because the client
 * and the stores know only bytes, and a store's error arrives as a finished sentence.
 */
import { parsePrintable, printable, terminalLine } from "@reefkv/wire"

/** The start of a key as `printable` writes it: the name of a collection, and the kind of the key. See layout.ts. */
const head = /\\002(?:(?!\\000|\\002)(?:\\[0-7]{3}|\\[tnr"'\\]|[^\\"]))*\\000\\02[45]/
const printed = /^(?:\\[0-3][0-7]{2}|\\[tnr"'\\]|[ !#-&(-[\]-~])*/
/** What remains of a key that was shortened, or of the end of a range. */
const remainder = /^(?:(?:\\.|[^"\\])*(?=…")|(?:\\[0-7]{3})*)/

/** Returns the end of the tuple's part that begins at `at`, or Infinity if no whole part begins there. */
const endOfPart = (bytes: Uint8Array, at: number): number => {
  const code = bytes[at] ?? 0xff
  if (code === 0x01 || code === 0x02) {
    const end = bytes.findIndex((byte, i) => i > at && byte === 0 && bytes[i + 1] !== 0xff)
    // In the end of a range, 0xff follows the last part, whose end then looks like an escaped zero.
    const last = end < 0 ? bytes.lastIndexOf(0) : end
    if (last > at) return last + 1
  }
  if (code >= 0x0c && code <= 0x1c) return at + 1 + Math.abs(code - 0x14)
  if (code === 0x0b || code === 0x1d) return at + 2 + ((bytes[at + 1] ?? 0) ^ (code === 0x0b ? 0xff : 0))
  if (code === 0x21) return at + 9
  return code === 0x00 || code === 0x26 || code === 0x27 ? at + 1 : Number.POSITIVE_INFINITY
}

/** Replaces each stored key to which `nameOf` gives a name. */
export const withNamesOfKeys = (text: string, nameOf: (key: Uint8Array) => string | undefined): string => {
  let [done, rest] = ["", text]
  for (let start = rest.search(head); start >= 0; start = rest.search(head)) {
    const bytes = parsePrintable(printed.exec(rest.slice(start))?.[0] ?? "")
    const ends: Array<number> = []
    for (let end = endOfPart(bytes, 0); end <= bytes.length; end = endOfPart(bytes, end)) ends.push(end)
    const key = bytes.subarray(0, ends.at(-1) ?? 1)
    // An index entry can have a null, which is no part of a row's key. Its first three parts name the index.
    const name = nameOf(key) ?? (bytes[ends[0] ?? 0] === 0x15 ? nameOf(key.subarray(0, ends[2])) : undefined)
    const end = start + printable(key).length
    done += name === undefined ? rest.slice(0, end) : rest.slice(0, start) + terminalLine(name)
    rest = name === undefined ? rest.slice(end) : rest.slice(end).replace(remainder, "")
  }
  return done + rest
}
