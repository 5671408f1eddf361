/** Measures the rows of one process, and reports them. */
import { appendFileSync } from "node:fs"
import { join } from "node:path"
import { monitorEventLoopDelay } from "node:perf_hooks"
import { setTimeout as sleep } from "node:timers/promises"
import { treeCpuMs, writtenBytes } from "../../process/procfs.ts"
import type { RowName } from "../suites.ts"
import type { Cost, Outcome, Task, Timing } from "../Task.ts"
import { callAll } from "./callAll.ts"
import { withProfile } from "./withProfile.ts"

const delayResolutionMs = 10

export interface Calls {
  readonly callers: number
  /** Gets 0, 1, 2 and so on. If it returns numbers, their sum is the row's answer. */
  readonly call: (index: number) => unknown
  /** For writes: reads the answer afterwards, which is not measured. It gets the last index. */
  readonly readBack?: (index: number) => number | Promise<number>
}

export interface Repetition extends Calls {
  /** The measured calls at a scale of 1. */
  readonly calls: number
}

export class Meter {
  readonly #task: Task
  /** The processes whose CPU time counts besides this one's. */
  readonly #otherPids: Array<number>

  constructor(task: Task) {
    this.#task = task
    this.#otherPids = task.server === undefined ? [] : [...task.server.pids]
  }

  wants(row: RowName): boolean {
    return this.#task.rows.includes(row)
  }

  countCpuOf(pid: number): void {
    this.#otherPids.push(pid)
  }

  /** Returns a function that gives the cost since now, divided by a number of operations. */
  start(): (operations: number) => Cost {
    const othersMs = () => this.#otherPids.reduce((sum, pid) => sum + treeCpuMs(pid), 0)
    // /proc is read outside of this process's own clocks, because that takes as long as some rows.
    const bytesBefore = writtenBytes(process.pid)
    const othersBeforeMs = othersMs()
    const cpuBefore = process.cpuUsage()
    const startMs = performance.now()
    return (operations) => {
      const wallMs = performance.now() - startMs
      const { system, user } = process.cpuUsage(cpuBefore)
      return {
        wallMs: wallMs / operations,
        cpuMs: ((system + user) / 1000 + othersMs() - othersBeforeMs) / operations,
        writtenBytes: (writtenBytes(process.pid) - bytesBefore) / operations
      }
    }
  }

  report(row: RowName, outcome: Outcome): void {
    if (this.wants(row)) appendFileSync(this.#task.resultsFile, `${JSON.stringify({ row, ...outcome })}\n`)
  }

  /** Runs `measure` if the row is wanted. An error is reported as the row's outcome, so that the later rows still run. */
  async row(row: RowName, measure: () => Promise<Outcome>): Promise<void> {
    if (!this.wants(row)) return
    try {
      this.report(row, await measure())
    } catch (error) {
      this.report(row, { kind: "failure", message: String(error) })
    }
  }

  /** Runs `body` under the profiler, if the task asks for profiles. */
  profiled<A>(row: RowName, body: () => Promise<A>): Promise<A> {
    const { name, profileDirectory, size, suite } = this.#task
    if (profileDirectory === undefined || !this.wants(row)) return body()
    const file = `${suite}-${name.replaceAll(/\W+/g, "-")}-${size}-${row}.cpuprofile`
    return withProfile(join(profileDirectory, file), body)
  }

  /** Measures one run of `body`, which does this many operations. If it returns a number, that is the answer. */
  time(row: RowName, operations: number, body: () => unknown): Promise<Timing> {
    return this.profiled(row, async () => {
      const delay = monitorEventLoopDelay({ resolution: delayResolutionMs })
      // The monitor notices a delay only between two of its samples.
      const nextSample = () => sleep(delayResolutionMs + 2)
      delay.enable()
      await nextSample()
      const stop = this.start()
      const answer = await body()
      const cost = stop(operations)
      await nextSample()
      delay.disable()
      const holdMs = Math.max(0, delay.max / 1e6 - delayResolutionMs)
      return { kind: "timing", ...cost, holdMs, ...(typeof answer === "number" ? { answer } : {}) }
    })
  }

  /** Measures many calls, after a third as many that warm the code up. */
  repeat(row: RowName, { call, callers, calls, readBack }: Repetition): Promise<void> {
    return this.row(row, async () => {
      const measured = Math.ceil(calls * this.#task.scale)
      const from = Math.floor(measured / 3)
      const to = from + measured
      await callAll(0, from, callers, call)
      const timing = await this.time(row, measured, () => callAll(from, to, callers, call))
      return readBack === undefined ? timing : { ...timing, answer: await readBack(to - 1) }
    })
  }
}
