/** The location and the status of a backup, which can be read without loading the rest. */

export { continuousLocation } from "./common/location.ts"
export { recordsOf } from "./endpoint/BackupRecords.ts"
export { requestFlush } from "./endpoint/pdFlushes.ts"
export { reportsIfPd } from "./endpoint/pdReports.ts"
export { forgetReport, readReports } from "./service/reportFiles.ts"
export { markUnattended } from "./service/unattended.ts"
