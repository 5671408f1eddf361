/** A common interface for everything that `--workload` can name: the synchronous workloads and the applications. */
import { applications } from "./applications/index.ts"
import { runApplication } from "./applications/runApplication.ts"
import { type RunResult, runSeed } from "./runSeed.ts"
import { clusterWorkloads } from "./workloads/clusterWorkloads.ts"
import { workloads } from "./workloads/index.ts"

export type Result = Omit<RunResult, "events">

export interface Runner {
  readonly name: string
  readonly what: string
  /** Whether the page of `bun run tab` can show its runs. */
  readonly isInTab: boolean
  readonly run: (seed: number, echo?: (line: string) => void) => Result | Promise<Result>
}

/** Returns a runner for each synchronous workload. `run` is `runSeed` or a variant of it. */
export const workloadRunners = (run: typeof runSeed): ReadonlyArray<Runner> =>
  workloads.map((workload) => ({
    name: workload.name,
    what: workload.what,
    isInTab: clusterWorkloads.includes(workload),
    run: (seed, echo) => run(workload, seed, echo === undefined ? {} : { echo })
  }))

export const runners: ReadonlyArray<Runner> = [
  ...workloadRunners(runSeed),
  ...applications.map(
    (application): Runner => ({
      name: application.name,
      what: application.what,
      isInTab: false,
      run: (seed, echo) => runApplication(application, seed, echo)
    })
  )
]
