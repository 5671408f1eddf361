/** Draws the chart of docs/performance.md from that page's table, so that the recorded figures stand in one place. */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { barsSvg } from "./plot.ts"

const docs = join(import.meta.dirname, "../../docs")
export const pagePath = join(docs, "performance.md")
export const chartPath = join(docs, "pictures/beside-tikv.svg")

const cellsOf = (row: string): ReadonlyArray<string> =>
  row
    .split("|")
    .slice(1, -1)
    .map((cell) => cell.trim())

const figureOf = (cell: string): number => {
  if (!/^\d[\d,]*$/.test(cell)) throw new Error(`a cell of the table must be one whole number, got "${cell}"`)
  return Number(cell.replaceAll(",", ""))
}

export const tikvChart = (page: string): string => {
  const table = page.split(/\r?\n\r?\n/).find((block) => block.startsWith("| calls a second | TiKV |"))
  if (table === undefined) throw new Error('the page has no table with the columns "calls a second" and "TiKV"')
  const [header = [], , ...rows] = table.trim().split("\n").map(cellsOf)
  return barsSvg({
    title: "Calls a second with three stores on two cores (more is better)",
    names: header.slice(1),
    groups: rows.map(([label = "", ...cells]) => ({ label, values: cells.map(figureOf) }))
  })
}

if (import.meta.main) writeFileSync(chartPath, tikvChart(readFileSync(pagePath, "utf8")))
