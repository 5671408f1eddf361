/**
 * Progress of callers that write one hot row without faults: no call fails, none is overtaken again and again, and each process
 * gets its share of the commits.
 */

/** The least share of a process, as a part of an equal share. With four processes it is 15 %. */
const shareMin = 0.6
/** A call may wait for this many commits of each caller. One is a fair queue, and a call can have to queue again. */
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

  /** Returns the end of the call, which takes the message of its error, if any. */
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

  /** Call it after all calls have ended. */
  problem(): string | undefined {
    const { byProcess, commits, problems } = this
    const isFair = Math.min(...byProcess) * byProcess.length >= shareMin * commits
    return problems[0] ?? (isFair ? undefined : `a process has starved: the shares are ${byProcess.join(", ")}`)
  }
}
