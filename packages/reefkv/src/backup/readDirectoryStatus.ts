/** `open` without the option `backup`, of a directory that has had a continuous backup. Other directories never load this file. */
import { readReports, writeReport, writerKeyOf, writersOfThread } from "@reefkv/backup/internal/reports"
import { backupAsOf } from "@reefkv/wire/internal/backupReport"
import { errorIn } from "../common/errors.ts"
import { mainReport, statusOf } from "./BackupAlarm.ts"
import type { BackupStatus } from "./BackupOptions.ts"

/** If this process owns the directory, no writer runs. That is saved, so `ctl status` and the other processes see it at once. */
export const readDirectoryStatus = (directory: string, isOwner: boolean): BackupStatus | undefined => {
  try {
    let report = mainReport(readReports(directory))
    if (report === undefined) return undefined
    const problem = `process ${process.pid} has opened the directory without the option backup`
    const hasNoWriter = isOwner && !writersOfThread.has(writerKeyOf(directory))
    if (hasNoWriter && report.source === "option" && report.problem !== problem) {
      const reported_ms = report.is_complete === true ? Date.now() : report.reported_ms
      report = { ...report, state: "stopped", problem, is_complete: undefined, reported_ms }
      writeReport(directory, report)
    }
    return statusOf(backupAsOf(report, Date.now()), "directory")
  } catch (error) {
    throw errorIn("backupStatus", error instanceof Error ? error.message : String(error), "refused")
  }
}
