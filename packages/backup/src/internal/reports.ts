/** The reports of a directory, for a program without the option `backup`. This entry loads no archive and no writer. */

export { recordsOf } from "../endpoint/BackupRecords.ts"
export { requestFlush } from "../endpoint/pdFlushes.ts"
export { reportsIfPd } from "../endpoint/pdReports.ts"
export { forgetReport, readReports } from "../service/reportFiles.ts"
export { markUnattended } from "../service/unattended.ts"
