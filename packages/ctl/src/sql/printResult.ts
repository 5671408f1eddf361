/** Prints a query result. Tables and JSON lines are escaped as in `ctl rows`, and CSV as in `ctl export`. */
import { syncStandardOutput } from "@reefkv/base"
import { jsonOf } from "@reefkv/database"
import type { SqlResult } from "@reefkv/sql"
import { terminalLine } from "@reefkv/wire"
import { Effect } from "effect"
import { onFile } from "../CtlError.ts"
import { printData, printJson } from "../root.ts"
import { cellOf, csvLines } from "../transfer/writeCsv.ts"
import { usageError } from "../unusedFlags.ts"

export type ResultFormat = "table" | "jsonl" | "csv"
type LineOf = (row: ReadonlyArray<unknown>) => string

const rowsPerWrite = 1_024
/** A longer cell is printed in full, but does not widen all other lines. */
const paddedWidthMax = 80

const textOf = (cell: unknown): string => terminalLine(String(jsonOf(cell) ?? "NULL"))

const formats: Record<ResultFormat, (result: SqlResult) => LineOf> = {
  table: ({ columns, rows }) => {
    const padders = columns.map((name, at) => {
      const widest = rows.reduce((most, row) => Math.max(most, textOf(row[at]).length), textOf(name).length)
      const width = Math.min(widest, paddedWidthMax)
      const isNumeric = rows.every((row) => row[at] === null || ["number", "bigint"].includes(typeof row[at]))
      return (text: string) =>
        isNumeric ? text.padStart(width) : at === columns.length - 1 ? text : text.padEnd(width)
    })
    return (row) => padders.map((pad, at) => pad(textOf(row[at]))).join("  ")
  },
  jsonl:
    ({ columns }) =>
    (row) =>
      JSON.stringify(Object.fromEntries(columns.map((name, at) => [name, jsonOf(row[at])]))),
  // CSV readers skip empty lines, so a row with a single empty cell is written as `""`.
  csv: () => (row) => csvLines([row.map((cell) => cellOf(cell ?? ""))], ",") || '""'
}

export const printResult = Effect.fnUntraced(function* (result: SqlResult, format: ResultFormat) {
  const { columns, rows } = result
  const isJson = format === "jsonl"
  const twice = columns.find((name, at) => columns.indexOf(name) < at)
  if (isJson && twice !== undefined)
    return yield* usageError(`the result has two columns named ${twice}. Rename one with AS`)
  const lineOf = formats[format](result)
  if (!isJson) yield* printData(lineOf(columns))
  for (let at = 0; at < rows.length; at += rowsPerWrite) {
    const lines = rows.slice(at, at + rowsPerWrite).map(lineOf)
    yield* (isJson ? printJson : printData)(lines.join("\n"))
  }
  yield* onFile("standard output", async () => syncStandardOutput())
})
