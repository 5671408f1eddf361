/** Collects the measurements of one phase, and prints them. */

/** `open`, `sql.ready` and `stop` are steps of an instance. The other kinds are calls to a ready instance. */
export type Kind = "write" | "read" | "sql" | "live" | "open" | "sql.ready" | "stop"

export interface Usage {
  readonly ms: number
  readonly cpuMs: number
  readonly residentBytes: number
}

export const say = (text: string): void => console.log(`${new Date().toISOString().slice(11, 21)} ${text}`)

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`
const sum = (numbers: ReadonlyArray<number>): number => numbers.reduce((a, b) => a + b, 0)
const row = (...cells: ReadonlyArray<string | number>) =>
  console.log(cells.map((cell) => String(cell).padStart(14)).join(""))

export class Report {
  readonly calls: Array<{ kind: Kind; ms: number; hasFailed: boolean }> = []
  readonly usage: Array<Usage & { instance: string }> = []
  /** The cause of each build of a SQL table, except the first in a process. */
  readonly rebuilds: Array<string> = []
  /** Wrong answers and crashes, which no phase allows. */
  readonly faults: Array<string> = []
  failedJobs = 0
  private readonly startedMs = performance.now()

  constructor(readonly phase: string) {}

  addCall(instance: string, kind: Kind, startedMs: number, error?: string): void {
    const ms = performance.now() - startedMs
    this.calls.push({ kind, ms, hasFailed: error !== undefined })
    if (error !== undefined) say(`${kind} on ${instance} failed after ${seconds(ms)}: ${error}`)
  }

  print(): void {
    console.log(`\n== ${this.phase}: ${seconds(performance.now() - this.startedMs)}`)
    row("call", "count", "failed", "median wait", "longest wait")
    for (const [kind, calls] of Map.groupBy(this.calls, ({ kind }) => kind)) {
      const waits = calls.map(({ ms }) => ms).sort((a, b) => a - b)
      const failed = calls.filter(({ hasFailed }) => hasFailed).length
      row(kind, calls.length, failed, seconds(waits[waits.length >> 1]!), seconds(waits.at(-1)!))
    }
    row("instance", "mean cores", "peak cores", "peak memory")
    for (const [instance, samples] of Map.groupBy(this.usage, ({ instance }) => instance)) {
      const mean = sum(samples.map(({ cpuMs }) => cpuMs)) / sum(samples.map(({ ms }) => ms))
      const peak = Math.max(...samples.map(({ cpuMs, ms }) => cpuMs / ms))
      const bytes = Math.max(...samples.map(({ residentBytes }) => residentBytes))
      row(instance, mean.toFixed(2), peak.toFixed(2), `${Math.round(bytes / 1e6)} MB`)
    }
    console.log(`SQL rebuilds: ${[this.rebuilds.length, ...new Set(this.rebuilds)].join(", ")}`)
    console.log(`failed attempts of jobs: ${this.failedJobs}\n`)
  }
}
