/**
 * The rows of a file for `--load`: a key, a tab, and the rest of the line as the value. Blank lines are skipped.
 *
 * Spreadsheets and CSV libraries put fields in quotes and double the quotes in them. But `"a"` is also a JSON value. So quotes
 * are removed only if the file shows that it is of the first kind: all its quotes fit, and a key is in quotes, a quote is
 * doubled, or a field has a tab or a line break.
 */
import { TextError } from "@reefkv/wire"

export interface Row {
  /** From 1. */
  readonly line: number
  readonly key: string
  readonly value: string
}

export interface Rows {
  readonly rows: ReadonlyArray<Row>
  /** The first line with a value in quotes, if they are kept. */
  readonly keptQuotesLine: number | undefined
}

const isBlank = (text: string): boolean => text.trim() === ""

const problemOf = (text: string): string => {
  if (text.includes("\t")) return "the key is empty"
  const separator = [";", ",", " "].find((one) => text.trim().includes(one))
  return separator === undefined ? "there is no tab" : `only a tab separates them, not ${JSON.stringify(separator)}`
}

const plainRows = (lines: ReadonlyArray<string>): ReadonlyArray<Row> | TextError => {
  const rows: Array<Row> = []
  for (const [index, text] of lines.entries()) {
    const tab = text.indexOf("\t")
    if (tab > 0) rows.push({ line: index + 1, key: text.slice(0, tab), value: text.slice(tab + 1) })
    else if (!isBlank(text)) {
      return new TextError(`line ${index + 1}: expected key, a tab and a value; ${problemOf(text)}`)
    }
  }
  return rows.filter(({ key, value }) => !isBlank(key) || !isBlank(value))
}

/** The index after the closing quote of the field that begins at `start`; undefined if there is none. */
const quotedEnd = (text: string, start: number): number | undefined => {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 2)) {
    if (text[at + 1] !== '"') return at + 1
  }
  return undefined
}

/** Undefined if a quote does not fit. `isCertain`: a field can only have been quoted by a program. */
const quotedRows = (lines: ReadonlyArray<string>) => {
  const text = `${lines.join("\n")}\n`
  const rows: Array<Row> = []
  let isCertain = false
  let at = 0
  let line = 1
  /** Reads up to `after`, and skips that. */
  const field = (after: "\t" | "\n"): string | undefined => {
    const isQuoted = text[at] === '"'
    const end = isQuoted ? quotedEnd(text, at) : text.indexOf(after, at)
    if (end === undefined || text[end] !== after) return undefined
    const written = text.slice(at, end)
    at = end + 1
    if (!isQuoted) return written.includes("\n") ? undefined : written
    const inner = written.slice(1, -1)
    const breaks = inner.split("\n").length - 1
    line += breaks
    isCertain ||= after === "\t" || (breaks === 0 && /["\t]/.test(inner))
    return inner.replaceAll('""', '"')
  }
  for (; at < text.length; line++) {
    const first = line
    const written = lines[line - 1] ?? ""
    if (isBlank(written)) {
      at += written.length + 1
      continue
    }
    const key = field("\t")
    const value = key ? field("\n") : undefined
    if (key === undefined || value === undefined) return undefined
    rows.push({ line: first, key, value })
  }
  return { rows, isCertain }
}

/** Throws TextError. */
export const readRows = (lines: ReadonlyArray<string>): Rows => {
  const plain = plainRows(lines)
  const quoted = lines.some((text) => text.startsWith('"') || text.includes('\t"')) ? quotedRows(lines) : undefined
  if (quoted !== undefined && (quoted.isCertain || plain instanceof TextError)) {
    return { rows: quoted.rows, keptQuotesLine: undefined }
  }
  if (plain instanceof TextError) throw plain
  return { rows: plain, keptQuotesLine: plain.find(({ value }) => value.startsWith('"'))?.line }
}
