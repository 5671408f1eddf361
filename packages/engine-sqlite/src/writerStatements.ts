import { perFamily } from "@reefkv/engine"
import type { TableStatements } from "./digest/DigestTable.ts"
import {
  allInfo,
  copyFile,
  createDigests,
  deleteDigests,
  deleteRange,
  deleteRow,
  digestBefore,
  hasDigests,
  keyAfter,
  neighbour,
  positionAfter,
  putDigest,
  putRow,
  putRows,
  rowSums,
  rowsFrom,
  rowsOfRange,
  rowTotals,
  setInfo,
  unknownFrom
} from "./generated/statements.ts"
import type { WriterStatements } from "./table/MemTableWriter.ts"

/** Returns only the SQL for the table of digests, which is all that opening a file needs. */
export const tableStatements = (): TableStatements => ({
  digests: {
    create: createDigests(),
    exists: hasDigests(),
    before: digestBefore(),
    after: positionAfter(),
    unknownFrom: unknownFrom(),
    put: putDigest(),
    delete: deleteDigests()
  },
  allInfo: allInfo()
})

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
