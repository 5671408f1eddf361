/** Runs programs on two releases, and returns what is wrong. */

import type { Accepted } from "./accepted.ts"
import { namesToReach, publicNamesOf } from "./api.ts"
import { baseCases } from "./cases.ts"
import { type Difference, differencesOf } from "./differences.ts"
import { runSide } from "./runSide.ts"
import { firstWrite, neverEnds, type Trace } from "./Trace.ts"

export interface Comparison {
  /** The folders of two installed checkouts. */
  readonly previous: string
  readonly today: string
  readonly cases: ReadonlyArray<string>
  readonly accepted: ReadonlyArray<Accepted>
  /** Called for each program, with its problems. */
  readonly onCase: (name: string, problems: ReadonlyArray<string>, traces: ReadonlyArray<Trace | Error>) => void
}

export const describe = ({ args, at, previous, step, today }: Difference, first: string, second: string): string =>
  `step "${step}", ${at}${args && `(${args})`}\n    ${`${first}:`.padEnd(10)}${previous}\n    ${`${second}:`.padEnd(10)}${today}`

const ofBrokenCode = /^throws (ReferenceError|TypeError.*is not a function)/

/** What is wrong even if the traces are equal: a broken program, or output of the library. */
export const faultsOf = ({ printed, steps }: Trace): Array<string> =>
  steps
    .filter(
      ({ name, outcome }) => outcome === neverEnds || (name === firstWrite ? /^throws/ : ofBrokenCode).test(outcome)
    )
    .map(({ name, outcome }) => `step "${name}" ${outcome}`)
    .concat(printed.map((line) => `the library wrote to stdout: ${JSON.stringify(line)}`))

export const noTotals = () => ({ steps: 0, calls: 0, refused: 0, accepted: 0, cpuMs: 0 })

export const addCompared = (totals: ReturnType<typeof noTotals>, { steps }: Trace, compared: number): void => {
  const calls = steps.slice(0, compared).flatMap(({ calls }) => calls)
  totals.steps += compared
  totals.calls += calls.length
  totals.refused += calls.filter(({ outcome }) => outcome.startsWith("throws")).length
}

/** Returns the totals, and the problems of the run as a whole. Coverage is checked if the run has all base cases. */
export const compare = async ({ accepted, cases, onCase, previous, today }: Comparison) => {
  const sides = [previous, today].map((checkout) => runSide(checkout, cases))
  const reached = new Set<string>()
  const problems: Array<string> = []
  const totals = noTotals()
  for (const name of cases) {
    const traces = await Promise.all(sides.map(async (side) => (await side.next()).value))
    const [before, now] = traces
    if (before instanceof Error || now instanceof Error) {
      const errors = traces.flatMap((one, at) =>
        one instanceof Error ? `${["previous", "today"][at]}: ${one.message}` : []
      )
      onCase(name, errors, traces)
      continue
    }
    const { compared, differences } = differencesOf(before, now)
    const unexplained = differences.filter((one) => !accepted.some(({ covers }) => covers(one)))
    const outdated = accepted.filter(({ covers, example }) => example === name && !differences.some(covers))
    const own = [
      ...unexplained.map((one) => describe(one, "previous", "today")),
      ...faultsOf(now),
      ...outdated.map(({ change }) => `accepted.ts lists a difference that this program no longer shows: ${change}`)
    ]
    onCase(name, own, traces)
    for (const one of now.reached) if (baseCases.includes(name)) reached.add(one)
    addCompared(totals, now, compared)
    totals.accepted += differences.length - unexplained.length
    totals.cpuMs += before.cpuMs + now.cpuMs
  }
  await Promise.all(sides.map((side) => side.return(undefined)))
  if (baseCases.every((name) => cases.includes(name))) {
    const missed = namesToReach(publicNamesOf(previous)).filter((name) => !reached.has(name))
    if (missed.length > 0) problems.push(`no base case has used these with success: ${missed.join(", ")}`)
  }
  return { problems, totals }
}
