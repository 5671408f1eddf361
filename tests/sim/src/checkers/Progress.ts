/**
 * Checks fairness among callers that write one hot row in a run without faults. No call may fail, no call may be
 * overtaken indefinitely, and each process must get its share of the commits.
 */

/**
 * The minimum share of commits for a process, as a fraction of an equal share. With four processes the minimum is 15 %
 * of all commits.
 */
const shareMin = 0.6
/**
 * While a call waits, at most this many commits per caller may happen. A fair queue would need only one, but a call may
 * have to queue more than once.
 */
const roundsMax = 4

export class Progress {
  commits = 0
  private readonly byProcess: Array<number>
  private readonly callers: number
  private readonly problems: Array<string> = []

  /** Each process has the same number of callers. */
  constructor(processes: number, callersEach: number) {
    this.byProcess = Array.from({ length: processes }, () => 0)
    this.callers = processes * callersEach
  }

  /**
   * Records the start of a call. Call the returned function when the call ends, with the error message if it failed.
   */
  begin(process: number): (failure: string | undefined) => void {
    const before = this.commits
    return (failure) => {
      const overtaken = this.commits - before
      if (failure !== undefined) this.problems.push(`a call has failed without a fault: ${failure}`)
      else if (overtaken > roundsMax * this.callers) {
        this.problems.push(`a call has starved: it has waited for ${overtaken} commits of ${this.callers} callers`)
      }
      if (failure !== undefined) return
      this.commits++
      this.byProcess[process] = (this.byProcess[process] ?? 0) + 1
    }
  }

  /** Describes the first problem, or returns undefined if there is none. Call this after all calls have ended. */
  problem(): string | undefined {
    const { byProcess, commits, problems } = this
    const isFair = Math.min(...byProcess) * byProcess.length >= shareMin * commits
    return problems[0] ?? (isFair ? undefined : `a process has starved: the shares are ${byProcess.join(", ")}`)
  }
}
