/** What the writer and the reader of CSV agree on: the names of our own columns, and the guard against formulas. */

/** The columns that are no fields of the value. */
export const own = {
  value: "$value",
  version: "$version",
  expires: "$expires",
  empty: "$empty",
  export: "$export"
} as const

export const keyColumnsOf = (parts: number): ReadonlyArray<string> =>
  parts === 1 ? ["$key"] : Array.from({ length: parts }, (_, i) => `$key${i + 1}`)

const reserved = /^\$+(key\d*|value|version|expires|empty|export)$/

/** A field with the name of one of our columns gets another dollar sign. */
export const columnOfField = (field: string): string => (reserved.test(field) ? `$${field}` : field)

/** Undefined for one of our columns. */
export const fieldOfColumn = (column: string): string | undefined =>
  !reserved.test(column) ? column : column.startsWith("$$") ? column.slice(1) : undefined

/**
 * Source: OWASP, "CSV Injection". A spreadsheet that expects another delimiter also begins a cell after a semicolon, a tab or
 * a line break, because it does not see the quotes. Apostrophes before such a start get one more, so that the guard can be undone.
 */
const sign = `[ "\\u00a0]*[=+\\-@＝＋－＠]`
const formulaStart = String.raw`'*(?:${sign}|[\t\r\n])`
const unguardedStart = new RegExp(String.raw`^(?=${formulaStart})|(?<=[;\t\r\n])(?='*${sign})`, "g")
const guardedStart = new RegExp(String.raw`^'(?=${formulaStart})|(?<=[;\t\r\n])'(?='*${sign})`, "g")

/** A spreadsheet shows the result as text. */
export const guarded = (text: string): string => text.replace(unguardedStart, "'")
export const unguarded = (text: string): string => text.replace(guardedStart, "")
