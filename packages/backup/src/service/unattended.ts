/** A process without the option `backup` may change a directory. The directory's report must then stop saying that all is well. */
import { readReports, writeReport } from "./reportFiles.ts"

/**
 * Saves that the backup of the option stands still because of `problem`, and returns the name of its archive if that is news.
 * With `onlyIfClosed`, only a report of a complete backup is changed, because the writer of another process may be running.
 */
export const markUnattended = (
  directory: string,
  problem: string,
  { onlyIfClosed = false } = {}
): string | undefined => {
  const report = readReports(directory).find(({ source }) => source === "option")
  if (report === undefined || report.problem === problem) return undefined
  if (onlyIfClosed && report.is_complete !== true) return undefined
  const reported_ms = report.is_complete === true ? Date.now() : report.reported_ms
  writeReport(directory, { ...report, state: "stopped", problem, is_complete: undefined, reported_ms })
  return report.to
}
