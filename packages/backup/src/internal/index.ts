/** Backups and restores. Import this entry on first use only. */
export { BackupError } from "../common/BackupError.ts"
export type { BackupEndpoint, ShownProgress } from "../endpoint/BackupEndpoint.ts"
export { dataOf } from "../endpoint/clusterData.ts"
export { clusterEndpoint } from "../endpoint/clusterEndpoint.ts"
export { connectEndpoint } from "../endpoint/connectEndpoint.ts"
export { embeddedEndpoint } from "../endpoint/embeddedEndpoint.ts"
export { type BackupOptions, backUp } from "../manual/backUp.ts"
export { type RestoreOptions, restore } from "../manual/restore.ts"
