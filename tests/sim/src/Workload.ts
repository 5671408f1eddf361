import type { Run } from "./Run.ts"
import type { RunOptions } from "./workloads/options.ts"

/** One kind of simulation run. It consists of options that are drawn from the seed, and a script (`play`). */
export interface Workload {
  /** The name that `--workload` selects. */
  readonly name: string
  /** One line for `bun run sim list`. */
  readonly what: string
  readonly options: (seed: number) => RunOptions
  /**
   * The script of the run, which is sequential code and begins with empty disks. The waiting methods of `run` advance
   * the virtual time until their condition holds. After the script, `Run.finish` runs the final checks.
   */
  readonly play: (run: Run) => void
}
