/** What the hunt prints. */
import type { Job, Result } from "./Job.ts"
import { defaultRecordFolder } from "./record.ts"
import { inOrder, needsLongerHunt, openFailure, resultsOf } from "./schedule.ts"

const shownFailuresMax = 10

export const resultLine = ({ cpuSeconds, job, load, outcome, seconds, seed }: Result): string =>
  `${outcome.padEnd(7)} ${job} (${seed === undefined ? "" : `seed ${seed}, `}${seconds} s, ${cpuSeconds} s of CPU, load ${load})`

/** The details of a failure, indented. */
export const failureLines = (result: Result, recordFolder: string): ReadonlyArray<string> => {
  const { failures = [], files, job, log, seed } = result
  const record = recordFolder === defaultRecordFolder() ? "" : ` --record ${Bun.$.escape(recordFolder)}`
  return [
    ...failures.slice(0, shownFailuresMax),
    ...(failures.length > shownFailuresMax ? [`and ${failures.length - shownFailuresMax} more`] : []),
    `log: ${log}`,
    `files: ${files}`,
    `repeat it with: bun run hunt${record}${seed === undefined ? "" : ` --seed ${seed}`} ${job}`
  ].map((line) => `  ${line}`)
}

/** A job with an open failure shows that failure, whatever other seeds have done since. */
export const listLines = (
  jobs: ReadonlyArray<Job>,
  results: ReadonlyArray<Result>,
  limitSeconds: number,
  recordFolder: string
): ReadonlyArray<string> => {
  const counts = new Map<string, number>()
  const lines = inOrder(jobs, results, limitSeconds).flatMap((job) => {
    const own = resultsOf(job, results)
    const open = openFailure(own)
    const shown = open ?? own.findLast(({ outcome }) => outcome !== "cut off") ?? own.at(-1)
    const state = shown?.outcome ?? "new"
    counts.set(state, (counts.get(state) ?? 0) + 1)
    if (shown === undefined) return [`${state.padEnd(7)} ${job.name}`]
    // A failure that a second run has resolved may be a flaky test.
    const failed = own.filter(({ outcome }) => outcome === "failed").length
    const history = failed === 0 ? "" : `; ${failed} of ${own.length} runs failed`
    const line = `${resultLine(shown)} at ${shown.at.slice(0, 16)}Z on ${shown.commit}${history}`
    const latest = own.findLast(({ outcome, seed }) => outcome === "failed" && seed === open?.seed)
    return open === undefined ? [line] : [line, ...failureLines(latest ?? open, recordFolder)]
  })
  return [...lines, `${jobs.length} jobs: ${Array.from(counts, ([state, count]) => `${count} ${state}`).join(", ")}`]
}

/** The last line counts jobs, in the form in which the other commands count tests. */
export const summaryLines = (
  jobs: ReadonlyArray<Job>,
  ended: ReadonlyArray<Result>,
  limitSeconds: number,
  recordFolder: string
): ReadonlyArray<string> => {
  const withOutcome = (wanted: Result["outcome"]) => ended.filter(({ outcome }) => outcome === wanted)
  const tooLong = ended.filter((result) => needsLongerHunt(result, limitSeconds))
  const count = (outcome: Result["outcome"]): string => `${withOutcome(outcome).length} ${outcome}`
  return [
    ...withOutcome("failed").flatMap((result) => [`failed: ${result.job}`, ...failureLines(result, recordFolder)]),
    ...tooLong.map(({ job }) => `needs a longer hunt: ${job}`),
    `${count("skipped")}, ${count("cut off")}, ${jobs.length - ended.length} left for the next hunt`,
    `${count("passed")}, ${count("failed")}`
  ]
}
