/** Runs programs in memory, in a process that shares a directory and on a node, and returns what is wrong. */
import { makeWorkplace } from "@reefkv/node/testing"
import { addCompared, type Comparison, describe, faultsOf, noTotals } from "./compare.ts"
import { differencesOf } from "./differences.ts"
import { runSide } from "./runSide.ts"
import { type Trace, ways } from "./Trace.ts"

export const compareWays = async ({ cases, onCase, today }: Pick<Comparison, "cases" | "onCase" | "today">) => {
  await using workplace = makeWorkplace()
  const sides = ways.map((way) => runSide(today, cases, { PROGRAM_WAY: way, PROGRAM_FOLDER: workplace.directory }))
  const totals = noTotals()
  for (const name of cases) {
    const traces: Array<Trace | Error> = await Promise.all(sides.map(async (side) => (await side.next()).value))
    const [inMemory] = traces
    const problems = traces.flatMap((trace, at) => {
      const way = ways[at]
      if (trace instanceof Error) return `${way}: ${trace.message}`
      totals.cpuMs += trace.cpuMs
      const faults = faultsOf(trace).map((fault) => `${way}: ${fault}`)
      if (trace === inMemory || inMemory instanceof Error) return faults
      const { compared, differences } = differencesOf(inMemory, trace)
      addCompared(totals, trace, compared)
      return [...faults, ...differences.map((one) => describe(one, "memory", way))]
    })
    onCase(name, problems, traces)
  }
  await Promise.all(sides.map((side) => side.return(undefined)))
  return { problems: [], totals }
}
