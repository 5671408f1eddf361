/**
 * Remembers which forms of values each column has held since its table was built. A few forms need a slower statement to
 * give the right rows (text/exactness.ts), and the statements on all other columns keep their indexes.
 */
import { isFarDate } from "./orderKeys.ts"
import type { Cell, Column, Layout } from "./protocol.ts"
import { timestampOf } from "./timestamps.ts"

export interface Contents {
  /** A bigint beyond 64 bits, or a date outside the years 0 to 9999. SQLite would sort such a cell as text. */
  hasMisordered?: boolean
  /** Text that begins like an ISO timestamp. */
  hasIsoText?: boolean
  /** A timestamp in another spelling than that of `toISOString`, such as a day. */
  hasOtherSpelling?: boolean
  /** A number, or other text with digits. It may be a time, but in an unknown unit or format. */
  hasOtherTime?: boolean
}

const byColumn = new WeakMap<Column, Contents>()

export const contentsOf = (column: Column): Contents => {
  if (!byColumn.has(column)) byColumn.set(column, {})
  return byColumn.get(column)!
}

export const forgetContents = ({ fields, keys }: Layout): void => {
  for (const column of [...keys, ...fields]) byColumn.delete(column)
}

const isoStart = /^\d{4}-\d\d(?!\d)/
const usualSpelling = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/

const noteText = (contents: Contents, cell: Cell): void => {
  if (typeof cell !== "string") contents.hasOtherTime ||= typeof cell === "number" || typeof cell === "bigint"
  else if (cell[4] === "-" && isoStart.test(cell)) {
    contents.hasIsoText = true
    contents.hasOtherSpelling ||= !usualSpelling.test(cell) && timestampOf(cell) !== undefined
  } else contents.hasOtherTime ||= /\d/.test(cell)
}

/** Notes the cells of a page, which has the keys and fields of all its rows in one array. */
export const noteContents = ({ fields, keys }: Layout, cells: ReadonlyArray<Cell>): void => {
  const columns = [...keys, ...fields]
  for (const [first, column] of columns.entries()) {
    const [{ type }, contents] = [column, contentsOf(column)]
    if (type !== "bigint" && type !== "date" && type !== "string" && type !== "any") continue
    for (let at = first; at < cells.length; at += columns.length) {
      const cell = cells[at] as Cell
      if (type === "bigint") contents.hasMisordered ||= typeof cell === "string"
      else if (type === "date") contents.hasMisordered ||= isFarDate(cell)
      else noteText(contents, cell)
    }
  }
}
