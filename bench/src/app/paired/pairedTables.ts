/** Turns a paired run into one table for each other version. */
import { type Cell, table } from "../../report.ts"
import { duration } from "../tables.ts"
import { ownSides } from "./alternate.ts"
import { canPair } from "./pairedPlans.ts"
import type { PairedRow, PairedRun } from "./runPaired.ts"
import { sumOf } from "./verdict.ts"

const cellsOf = (measured: PairedRow | undefined, otherIndex: number): ReadonlyArray<Cell> => {
  if (measured === undefined) return ["-", "-", "-", "-", "-", "not measured: see the error"]
  const { callsPerSlice, comparisons, slicesMs } = measured
  const [own, other] = [slicesMs.slice(0, ownSides).flat(), slicesMs[ownSides + otherIndex] ?? []]
  const times = [own, other].map((ms) => (ms.length === 0 ? "-" : duration(sumOf(ms) / ms.length / callsPerSlice)))
  const comparison = comparisons[otherIndex]
  if (comparison === undefined)
    return [...times, "-", "-", "-", `${own.length === 0 ? "this" : "the other"} version lacks it`]
  const { control, marginPercent, timesFaster, verdict } = comparison
  return [...times, timesFaster.toFixed(3), control.toFixed(3), `${marginPercent.toFixed(1)}%`, verdict]
}

export const pairedTablesOf = ({ loadAverageAfter, others, plan, rows }: PairedRun): string => {
  const subject = `${plan.suite}, ${plan.systems[0]}`
  const [paired, unpaired] = [plan.rows.filter(canPair), plan.rows.filter((row) => !canPair(row))]
  const note = `measured only without --paired: ${unpaired.join(", ")}`
  if (paired.length === 0) return `${subject}: ${note}`
  const byName = new Map(rows.map((measured) => [measured.row, measured]))
  const tables = others.map((other, i) =>
    table(
      ["row", "this version", other, "times faster", "control", "margin", "verdict"],
      paired.map((row) => [row, ...cellsOf(byName.get(row), i)])
    )
  )
  const size = plan.size.toLocaleString("en-US")
  const heading = `${subject}, size ${size}: CPU time of one operation; load average ${loadAverageAfter.toFixed(1)}`
  return [heading, tables.join("\n\n"), ...(unpaired.length > 0 ? [note] : [])].join("\n")
}
