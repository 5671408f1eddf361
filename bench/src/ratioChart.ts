/** Draws the picture of docs/performance.md from that page's tables, so that the recorded figures stand in one place. */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { ratiosSvg } from "./plot.ts"

const docs = join(import.meta.dirname, "../../docs")
export const pagePath = join(docs, "performance.md")
export const chartPath = join(docs, "pictures/speed-ratios.svg")

export interface Comparison {
  readonly label: string
  /** The first cell of the table's header. */
  readonly table: string
  /** The header of the column that the first column of ReefKV is compared with. */
  readonly peer: string
  readonly rows: ReadonlyArray<string>
}

const mainComparisons: ReadonlyArray<Comparison> = [
  {
    label: "Embedded, beside SQLite",
    table: "300,000 orders",
    peer: "SQLite",
    rows: [
      "get by key",
      "get by key, warm",
      "list a customer's newest 20 orders",
      "insert",
      "insert, 32 callers",
      "filter without an index"
    ]
  },
  {
    label: "One node, beside Postgres",
    table: "10,000 orders",
    peer: "Postgres",
    rows: ["get by key", "get by key, 32 callers", "insert", "insert, 32 callers"]
  },
  {
    label: "Jobs, beside BullMQ",
    table: "one job",
    peer: "BullMQ",
    rows: ["send", "send, 32 callers", "drain, concurrency 32"]
  },
  {
    label: "Three nodes, beside etcd with equal work",
    table: "transactions a second",
    peer: "etcd",
    rows: ["inserts", "reads and updates", "reads"]
  },
  {
    label: "Three stores, beside TiKV",
    table: "calls a second",
    peer: "TiKV",
    rows: ["inserts, in transactions", "reads and updates, in transactions", "reads, in transactions"]
  }
]

const secondsIn: Readonly<Record<string, number>> = { µs: 1e-6, ms: 1e-3, s: 1 }

/** A cell has either the time of one call, with its unit, or a rate. */
const speedOf = (cell: string): number => {
  const [, digits, unit] = /^(\d[\d,.]*)(?: (µs|ms|s))?$/.exec(cell) ?? []
  if (digits === undefined) throw new Error(`a cell must have one time or one rate, got "${cell}"`)
  const figure = Number(digits.replaceAll(",", ""))
  return unit === undefined ? figure : 1 / (figure * secondsIn[unit]!)
}

const cellsOf = (row: string): ReadonlyArray<string> =>
  row
    .split("|")
    .slice(1, -1)
    .map((cell) => cell.trim())

/** ReefKV's speed divided by the peer's, for each of the comparison's rows. */
export const ratiosOf = (page: string, { peer, rows, table }: Comparison): ReadonlyArray<number> => {
  const text = page.split(/\r?\n\r?\n/).find((block) => block.startsWith(`| ${table} |`)) ?? ""
  const [header = [], ...body] = text.trim().split("\n").map(cellsOf)
  return rows.map((row) => {
    const cells = body.find(([label]) => label === row)
    const speed = (system: string): number => {
      const cell = cells?.[header.findIndex((name) => name.startsWith(system))]
      if (cell === undefined) throw new Error(`the page has no table "${table}" with "${row}" for ${system}`)
      return speedOf(cell)
    }
    return speed("ReefKV") / speed(peer)
  })
}

export const ratioChart = (page: string): string =>
  ratiosSvg(
    "ReefKV's speed beside other stores, on two cores (logarithmic scale)",
    mainComparisons.map((comparison) => ({
      label: comparison.label,
      bars: ratiosOf(page, comparison).map((ratio, at) => ({ label: comparison.rows[at]!, ratio }))
    }))
  )

if (import.meta.main) writeFileSync(chartPath, ratioChart(readFileSync(pagePath, "utf8")))
