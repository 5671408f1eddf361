/** `unsafe remove-failed-stores` without its sockets and its output, for the simulator. */
export { CtlError } from "../CtlError.ts"
export type { ClusterAccess } from "../recovery/ClusterAccess.ts"
export type { Plan } from "../recovery/plan.ts"
export type { HexRange } from "../recovery/ranges.ts"
export { carryOutRecovery, dryRun, type Recovered, type RecoveryOptions } from "../recovery/removeFailedStores.ts"
