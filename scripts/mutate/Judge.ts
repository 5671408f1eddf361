/** Decides whether the tests catch a bug. A file counts only if, alone, it fails with the bug and passes without. */
import type { Candidate } from "./candidates.ts"
import type { Plant } from "./plantPreload.ts"
import type { Failure, Outcome } from "./runPlanted.ts"

export type Run = (plant: Plant | null, tests: ReadonlyArray<Candidate>) => Promise<Outcome>

/** The tests run in batches that grow, so that an early endless loop meets a low limit of CPU time. */
const firstBatchMs = 3_000
const batchGrowth = 4

export class Judge {
  /** The test files that fail without a bug. */
  readonly broken = new Set<string>()
  cpuMs = 0
  private readonly healthy = new Set<string>()
  private readonly run: Run

  constructor(run: Run) {
    this.run = run
  }

  /** Undefined if the bug survives. */
  async firstFailure(plant: Plant, tests: ReadonlyArray<Candidate>): Promise<Failure | undefined> {
    let left = tests.filter(({ file }) => !this.broken.has(file))
    for (let batchMs = firstBatchMs; left.length > 0; batchMs *= batchGrowth) {
      let sumMs = 0
      const batch = left.filter(({ cpuMs }, at) => {
        sumMs += cpuMs
        return at === 0 || sumMs <= batchMs
      })
      const failure = await this.failureOf(plant, batch)
      if (failure === undefined) left = left.slice(batch.length)
      else if (await this.isCausedBy(plant, failure.file, batch)) return failure
      else left = left.filter(({ file }) => file !== failure.file)
    }
    return undefined
  }

  private async isCausedBy(plant: Plant, file: string, batch: ReadonlyArray<Candidate>): Promise<boolean> {
    const alone = batch.filter((test) => test.file === file)
    if (alone.length === 0) throw new Error(`${file} has failed, but was not among the tests to run`)
    // The files of a batch share a process, so an earlier one may have caused the failure.
    if (batch[0]?.file !== file && (await this.failureOf(plant, alone)) === undefined) return false
    if (this.healthy.has(file)) return true
    const isHealthy = (await this.failureOf(null, alone)) === undefined
    if (isHealthy) this.healthy.add(file)
    else this.broken.add(file)
    return isHealthy
  }

  private async failureOf(plant: Plant | null, tests: ReadonlyArray<Candidate>): Promise<Failure | undefined> {
    const { cpuMs, failure } = await this.run(plant, tests)
    this.cpuMs += cpuMs
    return failure
  }
}
