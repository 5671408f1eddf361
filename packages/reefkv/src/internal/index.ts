/** Internal exports for the workloads of `@reefkv/sim`, which run each seed once and report the results themselves. */

export { splitAt } from "../simulation/clusterFaults.ts"
export { Driver } from "../simulation/Driver.ts"
export { Incarnation } from "../simulation/Incarnation.ts"
export { type Plan, planOf } from "../simulation/Plan.ts"
export { runSeed, type SeedResult } from "../simulation/runSeed.ts"
export type { SimulateOptions } from "../simulation/SimulateOptions.ts"
