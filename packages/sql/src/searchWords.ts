import { errorIn } from "@reefkv/database/internal"
import { shown } from "@reefkv/format"

/**
 * Turns text that someone has typed into an FTS5 query for the rows that contain all of its words. No character acts as
 * an operator. Text without any word matches no row.
 */
export const searchWords = (text: string): string => {
  if (typeof text !== "string") throw errorIn("searchWords", `the text must be a string, got ${shown(text)}`)
  // FTS5 splits each quoted string as it splits the rows, and skips a string without words. A NUL would end the query.
  const words = new Set(text.replaceAll("\0", " ").split(/[\s"]+/))
  words.delete("")
  return `"${[...words].join('" "')}"`
}
