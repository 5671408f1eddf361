/** The rare changes that loadChanges.ts imports on demand. */
export { findOrphans } from "../collections/references/findOrphans.ts"
export { downgrade, downgradeTargetOf, upgrade } from "../collections/schemaChanges/changeVersion.ts"
export { dropReference } from "../collections/schemaChanges/dropReference.ts"
export { deleteCounters } from "../counters/deleteCounters.ts"
export { downgradeQueue, upgradeQueue } from "../queues/changeMessageVersion.ts"
export { deleteGroup } from "../queues/deleteGroup.ts"
export { repairRows } from "../queues/repairRows.ts"
export { deleteExpiredRows } from "./deleteExpiredRows.ts"
