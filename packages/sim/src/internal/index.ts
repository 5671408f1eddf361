export { type RunResult, runSeed } from "../runSeed.ts"
export { clusterWorkloads } from "../workloads/clusterWorkloads.ts"
