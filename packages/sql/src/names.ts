/** How SQLite reads names. */
import type { Layout } from "./protocol.ts"

/** Lower-cases the ASCII letters of a name, because SQLite ignores their case. */
export const folded = (name: string): string => name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase())

export const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`

export const columnNamesOf = ({ fields, keys }: Pick<Layout, "fields" | "keys">): Array<string> =>
  [...keys, ...fields].map(({ name }) => name)

export const searchTableOf = (name: string): string => `${name}_search`

/** The search table itself, and the tables that FTS5 reserves for it. */
const searchSuffixes = ["", "_config", "_content", "_data", "_docsize", "_idx"]

export const reservedNamesOf = ({ name, search }: Layout): Array<string> =>
  search.length === 0 ? [name] : [name, ...searchSuffixes.map((suffix) => searchTableOf(name) + suffix)]

/**
 * True if the text names one of SQLite's own tables that describe the other tables, such as `sqlite_schema`. Such a
 * statement needs all tables to be built.
 */
export const mentionsSchema = (text: string): boolean =>
  /\b(?:sqlite_(?:master|schema|stat\d)|dbstat|pragma_(?:table|index)_\w+)\b/i.test(text)

/**
 * Normalizes text for the search for a name. It folds the case, and collapses the doubled quotes with which a quoted
 * name escapes a quote.
 */
const comparable = (text: string): string => folded(text).replace(/(["'`])\1+/g, "$1")

/**
 * True if the statement may read the table or its search table. There are no views, so it has to contain the name as a
 * whole word. An alias or a string with that name matches too.
 */
export const mentions = (sql: string, name: string): boolean => {
  const [text, word] = [comparable(sql), comparable(name)]
  if (!/^\w+$/.test(word)) return text.includes(word)
  return new RegExp(`\\b${word}(?:\\b|_search)`).test(text)
}

/** True if a statement that mentions the table may read its search table. */
export const mentionsSearch = (sql: string, name: string): boolean =>
  comparable(sql).includes(comparable(searchTableOf(name)))
