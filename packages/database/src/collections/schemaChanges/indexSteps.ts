/** The steps of the `Indexer`, which loadIndexSteps.ts imports on demand. */
export { backfill } from "./backfill.ts"
export { checkTypes } from "./checkTypes.ts"
export { keepUnique } from "./keepUnique.ts"
export { absenceCheckOf } from "./refuseUncomputed.ts"
export { closeGaps, reindex } from "./reindex.ts"
export { removeDropped } from "./removeIndexes.ts"
