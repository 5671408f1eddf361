/** Turns a paired run into one table for each other version. */
import { type Cell, table } from "../../report.ts"
import { duration } from "../tables.ts"
import { canPair } from "./pairedPlans.ts"
import type { PairedRow, PairedRun } from "./runPaired.ts"
import { totalMsOf } from "./verdict.ts"

const cellsOf = (measured: PairedRow | undefined, otherIndex: number): ReadonlyArray<Cell> => {
  if (measured === undefined) return ["-", "-", "-", "-", "-", "not measured: see the error"]
  const { callsPerSlice, comparisons, slicesMs } = measured
  const [own, other] = [slicesMs[0]!, slicesMs[otherIndex + 1]!]
  const times = [own, other].map((timings) => {
    const calls = timings[0].length * callsPerSlice
    return calls === 0 ? "-" : duration(totalMsOf(timings) / calls)
  })
  const comparison = comparisons[otherIndex]
  if (comparison === undefined)
    return [...times, "-", "-", "-", `${own[0].length === 0 ? "this" : "the other"} version lacks it`]
  const { controls, marginPercent, timesFaster, verdict } = comparison
  const noise = controls.map((ratio) => ratio.toFixed(3)).join("; ")
  return [...times, timesFaster.toFixed(3), noise, `${marginPercent.toFixed(1)}%`, verdict]
}

export const pairedTablesOf = ({ loadAverageAfter, others, plan, rows }: PairedRun): string => {
  const subject = `${plan.suite}, ${plan.systems[0]}`
  const [paired, unpaired] = [plan.rows.filter(canPair), plan.rows.filter((row) => !canPair(row))]
  const note = `measured only without --paired: ${unpaired.join(", ")}`
  if (paired.length === 0) return `${subject}: ${note}`
  const byName = new Map(rows.map((measured) => [measured.row, measured]))
  const tables = others.map((other, i) =>
    table(
      ["row", "this version", other, "times faster", "controls", "margin", "verdict"],
      paired.map((row) => [row, ...cellsOf(byName.get(row), i)])
    )
  )
  const size = plan.size.toLocaleString("en-US")
  const heading = `${subject}, size ${size}: CPU time of one operation; load average ${loadAverageAfter.toFixed(1)}`
  return [heading, tables.join("\n\n"), ...(unpaired.length > 0 ? [note] : [])].join("\n")
}
