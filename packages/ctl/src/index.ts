/** The admin tool. */

export { CtlError } from "./CtlError.ts"
export { ctl } from "./command.ts"
export { tlsFlags, tlsOf, tokenFlag } from "./connections.ts"
export type { ClusterAccess } from "./recovery/ClusterAccess.ts"
export type { Plan } from "./recovery/plan.ts"
export type { HexRange } from "./recovery/ranges.ts"
export { carryOutRecovery, dryRun, type Recovered, type RecoveryOptions } from "./recovery/removeFailedStores.ts"
export { txnFirstLabel } from "./usualKind.ts"
