export { clusterWorkloads } from "../workloads/clusterWorkloads.ts"
