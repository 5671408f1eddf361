/**
 * Conventions that the CSV writer and reader share: the names of the reserved columns, and the guard against
 * spreadsheet formulas.
 */

/** The reserved columns, which are not fields of the value. */
export const own = {
  value: "$value",
  version: "$version",
  expires: "$expires",
  empty: "$empty",
  export: "$export"
} as const

/** The header of the column `$export` continues with the notes about all rows, as JSON. */
export const exportHeader = (notes: string): string => `${own.export} ${notes}`
export const isExportHeader = (name: string): boolean => name.startsWith(exportHeader("{"))
export const notesInHeader = (name: string): string => name.slice(exportHeader("").length)

/** What MySQL, Postgres and many other programs write for a missing value. */
export const usualNullMarker = /^(\\N|NULL)$/

export const keyColumnsOf = (parts: number): ReadonlyArray<string> =>
  parts === 1 ? ["$key"] : Array.from({ length: parts }, (_, i) => `$key${i + 1}`)

const reserved = /^\$+(key\d*|value|version|expires|empty|export)$/

/** Returns the column name for a field. A field that is named like a reserved column gets an extra dollar sign. */
export const columnOfField = (field: string): string => (reserved.test(field) ? `$${field}` : field)

/** Returns the field name for a column, or undefined for a reserved column. */
export const fieldOfColumn = (column: string): string | undefined =>
  !reserved.test(column) ? column : column.startsWith("$$") ? column.slice(1) : undefined

/**
 * Matches the characters that start a formula. Source: OWASP, "CSV Injection". A spreadsheet that expects another
 * delimiter ignores our quotes, and so also starts a cell after a semicolon, a tab or a line break. If apostrophes
 * already precede a formula start, one more is added, so that the guard can be undone.
 */
const sign = `[ "\\u00a0]*[=+\\-@＝＋－＠]`
const formulaStart = String.raw`'*(?:${sign}|[\t\r\n])`
const unguardedStart = new RegExp(String.raw`^(?=${formulaStart})|(?<=[;\t\r\n])(?='*${sign})`, "g")
const guardedStart = new RegExp(String.raw`^'(?=${formulaStart})|(?<=[;\t\r\n])'(?='*${sign})`, "g")

/** Puts an apostrophe before each formula start, so that a spreadsheet shows the cell as text. */
export const guarded = (text: string): string => text.replace(unguardedStart, "'")
export const unguarded = (text: string): string => text.replace(guardedStart, "")
