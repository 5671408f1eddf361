/**
 * Garbage collection options for workloads with transactions. The GC life time is so short that old versions are
 * deleted within a run.
 */
import type { SchedulerConfig } from "@reefkv/scheduler"
import { Rng } from "@reefkv/sim"
import type { RunOptions } from "./options.ts"

/**
 * The share of runs in which clients also advance the GC safe point. Once a client has done so, the cluster stops
 * advancing the safe point automatically.
 */
const clientRuns = 0.3

export const drawCollecting = (seed: number): Pick<SchedulerConfig, "gcLifeTimeMs" | "gcHoldMaxMs"> => {
  const rng = new Rng(`collecting ${seed}`)
  return { gcLifeTimeMs: rng.pick([50, 300, 1_000]), gcHoldMaxMs: rng.pick([300, 60_000]) }
}

export const doClientsCollect = ({ hasProductionHistory, seed }: RunOptions): boolean =>
  hasProductionHistory !== true && new Rng(`collecting clients ${seed}`).chance(clientRuns)
