/**
 * Marks a directory's backup as stopped when a process without the option `backup` opens the directory. That process
 * may change the data, so the saved report must no longer say that all is well.
 */
import { readReports, writeReport, writerRefusals } from "./reportFiles.ts"

/**
 * Saves in the report of the option `backup` that the backup has stopped because of `problem`. Returns the name of the
 * archive if the report has changed. With `onlyIfClosed`, only the report of a cleanly closed backup is changed,
 * because another process's writer may be running.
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
  // Keep a writer's refusal. It can be the only proof that the database has served behind its archive (checkStart.ts).
  const shown = writerRefusals.test(report.problem ?? "") ? report.problem : problem
  writeReport(directory, { ...report, state: "stopped", problem: shown, is_complete: undefined, reported_ms })
  return report.to
}
