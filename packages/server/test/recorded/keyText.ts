/** Keys and values in the notation of the recordings. Each sequence has its own prefix. */
import { decodeMemcomparable, encodeMemcomparable, isMemcomparable } from "../../../wire/src/keys/memcomparable.ts"

/** Eight bytes, which is one group of the memcomparable form. Later sequences have higher keys. */
export const prefixOf = (index: number): string => `z${String(index).padStart(7, "0")}`
const anyPrefix = /^z\d{7}/

export const parseKey = (prefix: string, text: string): Uint8Array => {
  if (text.startsWith("^")) return encodeMemcomparable(parseKey(prefix, text.slice(1)))
  const plain = text
    .replace(/(.)\*(\d+)$/, (_, character, count) => character.repeat(Number(count)))
    .replace(/^~/, prefix)
    .replace(/%(..)/g, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)))
  return Buffer.from(plain, "latin1")
}

export const formatKey = (prefix: string, bytes: Uint8Array): string => {
  if (bytes.length > 0 && isMemcomparable(bytes)) return `^${formatKey(prefix, decodeMemcomparable(bytes))}`
  const text = Buffer.from(bytes).toString("latin1")
  if (anyPrefix.test(text) && !text.startsWith(prefix)) return "<other>"
  return text
    .replace(prefix, "~")
    .replace(/[^ -~]|%/g, (character) => `%${Buffer.from(character, "latin1").toString("hex")}`)
    .replace(/(.)\1{15,}$/, (run, character) => `${character}*${run.length}`)
}
