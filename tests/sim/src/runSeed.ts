/**
 * Runs one seed of one workload: starts the cluster, runs load and faults, lets the cluster settle, and makes the final
 * checks. The first violation that a checker finds ends the run.
 */
import type { DiskCall } from "@reefkv/sim"
import { guarded, Trace, World } from "@reefkv/sim"
import { Run } from "./Run.ts"
import type { Workload } from "./Workload.ts"
import type { RunOptions } from "./workloads/options.ts"

export interface RunResult {
  readonly workload: string
  readonly seed: number
  readonly hash: string
  /** The violation; undefined if the run passed. */
  readonly failure: string | undefined
  readonly virtualMs: number
  readonly events: number
  readonly counts: Readonly<Record<string, number>>
  /** The newest lines of the trace, if the run failed. */
  readonly trace: ReadonlyArray<string>
  /** The state of all stores, if the run failed. */
  readonly dump: string
}

export interface RunHooks {
  /** Called for each line of the trace. */
  readonly echo?: (line: string) => void
  readonly change?: (options: RunOptions) => RunOptions
  readonly traceLines?: number
  /** Called before the run begins, to add observers. They must not draw random numbers or schedule events. */
  readonly watch?: (run: Run) => void
  /**
   * Called after the run with the recorded disk calls of each store and of the scheduler. A disk's recording ends at
   * its first bit flip.
   */
  readonly disks?: (calls: ReadonlyMap<string, ReadonlyArray<DiskCall>>) => void
}

const eventBudget = 20_000_000

export const runSeed = (workload: Workload, seed: number, hooks: RunHooks = {}): RunResult => {
  const drawn = workload.options(seed)
  const options = hooks.change?.(drawn) ?? drawn
  const trace = new Trace(hooks.traceLines ?? 400, hooks.echo)
  const world = new World({ seed, trace, preemption: options.preemption, budget: eventBudget })
  const run = new Run(world, options)
  const { cluster, nemesis } = run
  const disks = [...cluster.stores, ...cluster.scheduler.processes]
  if (hooks.disks !== undefined) for (const { disk } of disks) disk.calls = [[]]
  hooks.watch?.(run)
  let failure: string | undefined
  try {
    guarded(() => {
      workload.play(run)
      run.finish()
    })
  } catch (error) {
    failure =
      error instanceof Error
        ? error.name === "Violation"
          ? error.message
          : (error.stack ?? error.message)
        : String(error)
  }
  hooks.disks?.(
    new Map(
      disks.flatMap(({ host, disk }) => (disk.calls ?? []).map((calls, i) => [`${host.name}.${i}`, calls] as const))
    )
  )
  world.log(failure === undefined ? "passed" : "failed")
  return {
    workload: workload.name,
    seed,
    hash: trace.hash(),
    failure,
    virtualMs: world.nowMs,
    events: world.events,
    counts: {
      operations: cluster.history.operations,
      unknown: cluster.history.unknown,
      undecided: cluster.history.undecided,
      elections: cluster.elections.count,
      splits: cluster.regions.splits,
      merges: cluster.merges.committed,
      mergeRollbacks: cluster.merges.rolledBack,
      confChanges: cluster.regions.confChanges,
      faults: nemesis.faults,
      failovers: cluster.group?.failovers ?? 0,
      memberChanges: cluster.group?.operator.changes ?? 0,
      states: cluster.replicas.statesCompared,
      entries: cluster.replicas.entriesCompared,
      blockScans: cluster.stores.reduce((sum, store) => sum + store.scansCompared, 0),
      timestamps: cluster.timestamps.count,
      ...run.counts
    },
    trace: failure === undefined ? [] : trace.newest(hooks.traceLines ?? 400),
    dump: failure === undefined ? "" : cluster.dump()
  }
}
