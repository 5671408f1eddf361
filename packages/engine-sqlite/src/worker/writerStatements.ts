import { perFamily } from "@reefkv/engine"
import { tableStatements } from "../digest/digestHeader.ts"
import {
  copyFile,
  deleteRange,
  deleteRow,
  keyAfter,
  neighbour,
  putRow,
  putRows,
  rowSums,
  rowsFrom,
  rowsOfRange,
  rowTotals,
  setInfo
} from "../generated/statements.ts"
import type { WriterStatements } from "./MemTableWriter.ts"

/**
 * Returns the SQL that a worker thread needs. The thread receives it at its start, so that it does not have to load the
 * modules with all other statements.
 */
export const writerStatements = (): WriterStatements => ({
  families: perFamily((cf) => ({
    puts: putRows(cf),
    put: putRow(cf),
    delete: deleteRow(cf),
    deleteRange: deleteRange(cf, true),
    deleteFrom: deleteRange(cf, false),
    below: neighbour(cf, "below"),
    above: neighbour(cf, "above"),
    sumsOfRange: rowSums(cf, true),
    sumsFrom: rowSums(cf, false),
    rowsFrom: rowsFrom(cf),
    rowsOfRange: rowsOfRange(cf),
    keyAfter: keyAfter(cf),
    totalsOfRange: rowTotals(cf, true, false),
    totalsFrom: rowTotals(cf, false, false),
    checkedTotalsOfRange: rowTotals(cf, true, true),
    checkedTotalsFrom: rowTotals(cf, false, true)
  })),
  ...tableStatements(),
  setInfo: setInfo(),
  copyFile: copyFile()
})
