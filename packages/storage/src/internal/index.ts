export { LoadedRows } from "../backup/LoadedRows.ts"
export { RecentUses } from "../gc/RecentUses.ts"
export { ClientOutage } from "../locks/endExpired.ts"
