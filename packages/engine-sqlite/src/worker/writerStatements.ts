import { perFamily } from "@reefkv/engine"
import { tableStatements } from "../digest/digestHeader.ts"
import * as sql from "../generated/statements.ts"
import type { WriterStatements } from "./MemTableWriter.ts"

/**
 * Returns the SQL that a worker thread needs. The thread receives it at its start, so that it does not have to load the
 * modules with all other statements.
 */
export const writerStatements = (): WriterStatements => ({
  families: perFamily((cf) => ({
    puts: sql.putRows(cf),
    put: sql.putRow(cf),
    delete: sql.deleteRow(cf),
    deleteRange: sql.deleteRange(cf, true),
    deleteFrom: sql.deleteRange(cf, false),
    below: sql.neighbour(cf, "below"),
    above: sql.neighbour(cf, "above"),
    sumsOfRange: sql.rowSums(cf, true),
    sumsFrom: sql.rowSums(cf, false),
    rowsFrom: sql.rowsFrom(cf),
    rowsOfRange: sql.rowsOfRange(cf),
    keyAfter: sql.keyAfter(cf),
    totalsOfRange: sql.rowTotals(cf, true, false),
    totalsFrom: sql.rowTotals(cf, false, false),
    checkedTotalsOfRange: sql.rowTotals(cf, true, true),
    checkedTotalsFrom: sql.rowTotals(cf, false, true)
  })),
  ...tableStatements(),
  setInfo: sql.setInfo()
})
