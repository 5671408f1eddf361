/** The steps of schema changes, which loadChanges.ts imports on demand. */
export { downgradeQueue, upgradeQueue } from "../../queues/changeMessageVersion.ts"
export { findOrphans } from "../references/findOrphans.ts"
export { backfill } from "./backfill.ts"
export { downgrade, downgradeTargetOf, upgrade } from "./changeVersion.ts"
export { dropReference } from "./dropReference.ts"
export { closeGaps, reindex } from "./reindex.ts"
export { removeDropped } from "./removeIndexes.ts"
