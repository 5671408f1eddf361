/**
 * A workload in the form of a user's program: asynchronous code that calls `reefkv`, and runs in the same way as under
 * `simulate`.
 */
import type { Rng } from "@reefkv/sim"
import type { SimulateOptions } from "../../../../packages/reefkv/src/simulation/SimulateOptions.ts"

export interface Application {
  /** The name that `--workload` selects. */
  readonly name: string
  /** One line for `bun run sim list`. */
  readonly what: string
  /** If true, each run that has faults also has late requests. */
  readonly hasLateRequests?: boolean
  /** Builds the plan of a run. It is called once per run, so a checker can keep its state in the closure. */
  readonly plan: (run: ApplicationRun) => ApplicationPlan
}

interface ApplicationPlan extends Omit<SimulateOptions, "firstSeed" | "seed" | "seeds" | "state"> {
  /** How long a process may use its cached schema of a collection. The default is 5 s, as in a real cluster. */
  readonly leaseMs?: number
  /** Regions split at these keys during the whole run. The scheduler merges them again. */
  readonly splitKeys?: ReadonlyArray<Uint8Array>
}

export interface ApplicationRun {
  readonly seed: number
  /**
   * The random source for choosing the run's options. Code inside a process can use `Math.random`, which is seeded too.
   */
  readonly rng: Rng
  /** Increments a counter in the run's result, which shows what the run has done and checked. */
  count(name: string, by?: number): void
  /**
   * Fails the run and throws. The run fails even if the error is caught, for example by the code that calls a job's
   * handler.
   */
  fail(message: string): never
  assert(holds: boolean, otherwise: string): asserts holds
}
