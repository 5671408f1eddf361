/**
 * Which job runs next. Failed jobs come first, and then those that have waited longest.
 *
 * No job starves. A job that does not fit into the remaining time, or is cut off, keeps its place, so a later hunt
 * begins with it. Only a job that was cut off although it had the whole time goes to the end of the queue, because it
 * would block every hunt of that length. For a longer hunt it still has its old place.
 */
import type { Job, Result } from "./Job.ts"

/** A job that has run for this share of a hunt's time has had the whole time. */
const wholeShare = 0.9

/** Whether a hunt of this length has too little time for the job of this result. */
export const needsLongerHunt = ({ outcome, seconds }: Result, limitSeconds: number): boolean =>
  outcome === "cut off" && seconds >= wholeShare * limitSeconds

export const resultsOf = (job: Job, results: ReadonlyArray<Result>): ReadonlyArray<Result> =>
  results.filter((result) => result.job === job.name)

/** The oldest failure of a job that no later pass with the same seed has resolved. Another seed proves nothing. */
export const openFailure = (own: ReadonlyArray<Result>): Result | undefined =>
  own.find(
    ({ outcome, seed }, at) =>
      outcome === "failed" &&
      !own.slice(at).some((later) => later.outcome === "passed" && (later.seed ?? seed) === (seed ?? later.seed))
  )

/** A run that was cut off may have hung because of its seed, so only a whole run lets the job go on to a new one. */
const unfinishedSeed = (own: ReadonlyArray<Result>): number | undefined =>
  (openFailure(own) ?? own.slice(-1).find(({ outcome }) => outcome === "cut off"))?.seed

/** A failure can end a job early, so only a pass tells its length. Later runs can only raise the figure. */
const expectedSeconds = (job: Job, own: ReadonlyArray<Result>): number => {
  const at = own.findLastIndex(({ outcome }) => outcome === "passed")
  const since = own.slice(at + 1).map(({ seconds }) => seconds)
  return Math.max(own[at]?.seconds ?? job.estimatedSeconds, ...since)
}

/** The jobs in the order of their turns, for a hunt of `limitSeconds`. Among new jobs the short ones come first. */
export const inOrder = (
  jobs: ReadonlyArray<Job>,
  results: ReadonlyArray<Result>,
  limitSeconds: number
): ReadonlyArray<Job> => {
  const byJob = Map.groupBy(results, ({ job }) => job)
  return jobs
    .map((job) => {
      const own = byJob.get(job.name) ?? []
      const turn = own.findLast((result) => result.outcome !== "cut off" || needsLongerHunt(result, limitSeconds))
      const isUrgent = openFailure(own) !== undefined && turn?.outcome !== "cut off"
      return { job, rank: isUrgent ? 0 : 1, sinceMs: turn === undefined ? 0 : Date.parse(turn.at) }
    })
    .sort((a, b) => a.rank - b.rank || a.sinceMs - b.sinceMs || a.job.estimatedSeconds - b.job.estimatedSeconds)
    .map(({ job }) => job)
}

export interface Hunt {
  readonly jobs: ReadonlyArray<Job>
  /** `Infinity` lets every job run. */
  readonly limitSeconds: number
  readonly jobsAtOnce: number
  /** Without it, a job that has failed or was cut off gets the same seed again, and every other job `newSeed`. */
  readonly chosenSeed: number | undefined
  readonly newSeed: number
  readonly elapsedSeconds: () => number
  readonly isInterrupted: () => boolean
  /** Reads the record, to which another hunt may be adding. */
  readonly results: () => ReadonlyArray<Result>
  /** Runs the job for at most this time, and saves its result. */
  readonly run: (job: Job, seed: number, secondsMax: number) => Promise<Result>
}

/** Runs each job at most once. Returns the results in the order in which the jobs have ended. */
export const runJobs = async (hunt: Hunt): Promise<ReadonlyArray<Result>> => {
  const waiting = new Set(hunt.jobs)
  const running = new Map<Job, Promise<void>>()
  const ended: Array<Result> = []

  const startNext = (): boolean => {
    const leftSeconds = hunt.limitSeconds - hunt.elapsedSeconds()
    if (leftSeconds <= 0 || hunt.isInterrupted() || running.size >= hunt.jobsAtOnce) return false
    const results = hunt.results()
    // Jobs that share the machine's network could take each other's ports.
    const isNetworkTaken = [...running.keys()].some(({ isOnline }) => isOnline)
    // The first jobs start whatever their length, which may have been measured on a busy machine.
    const fits = (job: Job): boolean =>
      ended.length === 0 || expectedSeconds(job, resultsOf(job, results)) <= leftSeconds
    const job = inOrder([...waiting], results, hunt.limitSeconds).find(
      (one) => !(one.isOnline && isNetworkTaken) && fits(one)
    )
    if (job === undefined) return false
    waiting.delete(job)
    const seed = hunt.chosenSeed ?? unfinishedSeed(resultsOf(job, results)) ?? hunt.newSeed
    const end = (result: Result): void => {
      ended.push(result)
      running.delete(job)
    }
    running.set(job, hunt.run(job, seed, leftSeconds).then(end))
    return true
  }

  for (;;) {
    if (startNext()) continue
    if (running.size === 0) return ended
    await Promise.race(running.values())
  }
}
