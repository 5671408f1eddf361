/** Names for ReefKV's own packages. They are not offered to users, and can change in any release. */
export { fitIntoOneRegion, type SplitLimits } from "../checkers/mergeSizes.ts"
export { isAway, isExtra } from "../cluster/extras.ts"
export { crowding, placesOf } from "../cluster/locations.ts"
export { damageNotice } from "../health/damageNotice.ts"
export { layerNotices, type Notice, Notices } from "../health/Notices.ts"
export { takeOver } from "../records/identity.ts"
export { findDamage, untilRecordsDamaged } from "../records/verifyRecords.ts"
export { gapText, notableGapMs } from "../time/gap.ts"
