/** Formats text as a table for the terminal. */
import { terminalLine } from "@reefkv/wire"

/** Each column is as wide as its widest cell. The columns named in `right` are right-aligned, which suits numbers. */
export const table = (
  head: ReadonlyArray<string>,
  cellRows: ReadonlyArray<ReadonlyArray<string>>,
  right: ReadonlySet<string> = new Set()
): string => {
  const rows = cellRows.map((row) => row.map(terminalLine))
  const widths = head.map((title, i) => Math.max(title.length, ...rows.map((row) => row[i]?.length ?? 0)))
  const line = (cells: ReadonlyArray<string>): string =>
    cells
      .map((cell, i) => (right.has(head[i] ?? "") ? cell.padStart(widths[i] ?? 0) : cell.padEnd(widths[i] ?? 0)))
      .join("  ")
      .trimEnd()
  return [head, ...rows].map(line).join("\n")
}
