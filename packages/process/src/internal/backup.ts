export { askLeader, askReports, sendReport } from "../backup/askLeader.ts"
export { flushClusterBackup, makeReportReader } from "../backup/makeReportReader.ts"
