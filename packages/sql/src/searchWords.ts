import { checkOptions } from "@reefkv/client"
import { errorIn, shown } from "@reefkv/database"
import type { SearchWordsOptions } from "./types.ts"

/**
 * As a callback, `searchWords` gets a second argument that is not meant as options, such as an index, a key, or zod's
 * context. An object of booleans counts as options even without `prefix`, so that a misspelled option is reported.
 */
const isOptions = (value: unknown): value is SearchWordsOptions => {
  if (typeof value !== "object" || value === null) return false
  if ("prefix" in value) return true
  return (
    Object.getPrototypeOf(value) === Object.prototype && Object.values(value).every((one) => typeof one === "boolean")
  )
}

/**
 * Turns text that someone has typed into an FTS5 query for the rows that contain all of its words. No character acts as
 * an operator. Text without any word matches no row. The function also works as a callback, as in
 * `texts.map(searchWords)` or `z.string().transform(searchWords)`.
 */
export function searchWords(text: string): string
/** Turns typed text into an FTS5 query, with options. A number as `options` is ignored. */
export function searchWords(text: string, options?: SearchWordsOptions | number): string
export function searchWords(text: string, options?: unknown): string {
  if (typeof text !== "string") throw errorIn("searchWords", `the text must be a string, got ${shown(text)}`)
  const given = isOptions(options) ? options : {}
  checkOptions("searchWords", given, ["prefix"])
  const { prefix = false } = given
  if (typeof prefix !== "boolean") throw errorIn("searchWords", `prefix must be a boolean, got ${shown(prefix)}`)
  // FTS5 tokenizes each quoted string as it tokenizes the rows, and skips a string without words. NULs are replaced,
  // because a NUL would end the query.
  const words = new Set(text.replaceAll("\0", " ").split(/[\s"]+/))
  words.delete("")
  return Array.from(words, (word) => `"${word}"${prefix ? "*" : ""}`).join(" ") || '""'
}
