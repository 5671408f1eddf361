/** The workloads and checkers that the chaos tests and the cluster in a browser use too. */

export { Bystanders, type BystanderVerdict } from "./checkers/Bystanders.ts"
export { findAnomaly } from "./checkers/isolation.ts"
export { PendingCounts } from "./checkers/PendingCounts.ts"
export { type RunResult, runSeed } from "./runSeed.ts"
export { tabPort } from "./tabLink.ts"
export { clusterWorkloads } from "./workloads/clusterWorkloads.ts"
export { workloadNamed } from "./workloads/index.ts"
export { Lists } from "./workloads/Lists.ts"
export { putIndex, throughLookups } from "./workloads/lookups.ts"
export { serializableOperations } from "./workloads/serializable.ts"
export { TxnProcess } from "./workloads/TxnProcess.ts"
