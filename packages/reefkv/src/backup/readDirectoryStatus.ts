/** `open` without the option `backup`, of a directory that has had a continuous backup. Other directories never load this file. */
import { markUnattended, readReports } from "@reefkv/backup/internal/reports"
import { errorIn } from "@reefkv/database/internal"
import type { BackupStatus } from "@reefkv/database/internal/api"
import { backupAsOf } from "@reefkv/wire/internal/backupReport"
import { statusOfAll } from "./BackupAlarm.ts"

/**
 * If this process owns the directory, no writer runs. That is saved, so `ctl status` and the other processes see it at once.
 * A guest saves it when it closes after the last writer, because it may have written since then.
 */
export const readDirectoryStatus = (
  directory: string,
  { hasNoWriter, isClosing }: { readonly isClosing: boolean; readonly hasNoWriter: boolean }
): BackupStatus | undefined => {
  try {
    const problem = `process ${process.pid} has opened the directory without the option backup`
    // While this process closes, the next owner may already have started the writer.
    if (isClosing) markUnattended(directory, problem, { onlyIfClosed: true })
    else if (hasNoWriter) markUnattended(directory, problem)
    const reports = readReports(directory).map((report) => backupAsOf(report, Date.now()))
    return statusOfAll(reports, "directory")
  } catch (error) {
    throw errorIn("backupStatus", error instanceof Error ? error.message : String(error), "refused")
  }
}
