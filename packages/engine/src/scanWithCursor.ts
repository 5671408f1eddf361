import type { ColumnFamily } from "./ColumnFamily.ts"
import type { ReadView, ScanOptions } from "./Engine.ts"
import { RowCursor, type VisitCursor } from "./RowCursor.ts"

/** Scans a view with its own cursor, or emulates a cursor with `scan` if the view has none. Throws EngineError. */
export const scanWithCursor = (view: ReadView, cf: ColumnFamily, options: ScanOptions, visit: VisitCursor): void => {
  if (view.cursor === undefined) view.scan(cf, options, visitAsCursor(visit))
  else view.cursor(cf, options, visit)
}

/** Adapts a cursor visitor to a visitor for `scan`. */
export const visitAsCursor = (visit: VisitCursor): ((key: Uint8Array, value: Uint8Array) => boolean) => {
  const row = new RowCursor()
  return (key, value) => {
    row.setKey(key)
    row.setValue(value)
    return visit(row)
  }
}
