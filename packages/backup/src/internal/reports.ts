/** The reports of a directory, for a program without the option `backup`. This entry loads no archive and no writer. */
export { forgetReport, readReports, writeReport } from "../service/reportFiles.ts"
export { writerKeyOf, writersOfThread } from "../service/writersOfThread.ts"
