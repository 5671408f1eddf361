/** What makes a run fail. */
import { type PlanRun, resultOf, type SystemRun } from "./runPlan.ts"

const failuresOf = ({ name, results }: SystemRun): ReadonlyArray<string> =>
  results.flatMap((result) => (result.kind === "failure" ? `${name}, ${result.row}: ${result.message}` : []))

/** The rows in which a call of the other checkout failed. They are results: that version cannot be repaired. */
export const failuresOfOther = ({ systems }: PlanRun): ReadonlyArray<string> =>
  systems.filter(({ isOther }) => isOther).flatMap(failuresOf)

const differingAnswers = ({ plan, systems }: PlanRun): ReadonlyArray<string> =>
  plan.rows.flatMap((row) => {
    const answers = systems.flatMap((run) => {
      const result = resultOf(run, row)
      // After a failed write, a system has other data than the rest.
      const firstFailure = run.results.findIndex(({ kind }) => kind === "failure")
      const isComparable = result !== undefined && (firstFailure === -1 || run.results.indexOf(result) < firstFailure)
      return isComparable && result.kind === "timing" ? { name: run.name, answer: result.answer } : []
    })
    if (new Set(answers.map(({ answer }) => answer)).size <= 1) return []
    return `${row}: the answers differ: ${answers.map(({ answer, name }) => `${answer} from ${name}`).join(", ")}`
  })

export const problemsOf = (run: PlanRun): ReadonlyArray<string> => [
  ...run.systems.flatMap(({ crashes, name }) => crashes.map((crash) => `${name}: ${crash}`)),
  ...run.systems.filter(({ isOther }) => !isOther).flatMap(failuresOf),
  ...differingAnswers(run)
]
