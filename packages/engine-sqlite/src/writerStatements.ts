import { perFamily } from "@reefkv/engine"
import {
  allInfo,
  copyFile,
  deleteRange,
  deleteRow,
  neighbour,
  putRow,
  putRows,
  rowSums,
  rowsFrom,
  setInfo
} from "./generated/statements.ts"
import type { WriterStatements } from "./table/MemTableWriter.ts"

/** A worker thread gets these texts at its start, so that it does not load those of all other statements. */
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
    rowsFrom: rowsFrom(cf)
  })),
  allInfo: allInfo(),
  setInfo: setInfo(),
  copyFile: copyFile()
})
