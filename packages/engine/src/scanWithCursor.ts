import type { ColumnFamily } from "./ColumnFamily.ts"
import type { ReadView, ScanOptions } from "./Engine.ts"
import { RowCursor, type VisitCursor } from "./RowCursor.ts"

/** Scans any view with a cursor: with its own if it has one, and otherwise with one that follows its `scan`. Throws EngineError. */
export const scanWithCursor = (view: ReadView, cf: ColumnFamily, options: ScanOptions, visit: VisitCursor): void => {
  if (view.cursor === undefined) view.scan(cf, options, visitAsCursor(visit))
  else view.cursor(cf, options, visit)
}

/** A visitor for `scan` that moves a cursor. */
export const visitAsCursor = (visit: VisitCursor): ((key: Uint8Array, value: Uint8Array) => boolean) => {
  const row = new RowCursor()
  return (key, value) => {
    row.setKey(key)
    row.setValue(value)
    return visit(row)
  }
}
