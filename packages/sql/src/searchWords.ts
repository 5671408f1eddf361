import { checkOptions } from "@reefkv/client/internal"
import { errorIn } from "@reefkv/database/internal"
import { shown } from "@reefkv/format"
import type { SearchWordsOptions } from "./types.ts"

/**
 * Turns text that someone has typed into an FTS5 query for the rows that contain all of its words. No character acts as
 * an operator. Text without any word matches no row. A number as `options` is ignored, for `texts.map(searchWords)`.
 */
export const searchWords = (text: string, options?: SearchWordsOptions | number): string => {
  if (typeof text !== "string") throw errorIn("searchWords", `the text must be a string, got ${shown(text)}`)
  const given = typeof options === "number" ? {} : (options ?? {})
  checkOptions("searchWords", given, ["prefix"])
  const { prefix = false }: SearchWordsOptions = given
  if (typeof prefix !== "boolean") throw errorIn("searchWords", `prefix must be a boolean, got ${shown(prefix)}`)
  // FTS5 splits each quoted string as it splits the rows, and skips a string without words. A NUL would end the query.
  const words = new Set(text.replaceAll("\0", " ").split(/[\s"]+/))
  words.delete("")
  return Array.from(words, (word) => `"${word}"${prefix ? "*" : ""}`).join(" ") || '""'
}
