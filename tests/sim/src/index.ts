export { checkHistory, type HistoryEntry, type Operation } from "@reefkv/sim-world/internal"
export { Run } from "./Run.ts"
export { runSeed } from "./runSeed.ts"
export type { Workload } from "./Workload.ts"

export { workloadNamed } from "./workloads/index.ts"
export type { RunOptions } from "./workloads/options.ts"
