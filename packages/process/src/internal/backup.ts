export { askLeader, askReports, sendReport } from "../backup/askLeader.ts"
export { makeReportReader } from "../backup/makeReportReader.ts"
