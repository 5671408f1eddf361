/**
 * Reads the backup status of a directory that has had a continuous backup, but was opened without the option `backup`.
 * This file is never loaded for other directories.
 */
import { markUnattended, readReports } from "@reefkv/backup/reports"
import type { BackupStatus } from "@reefkv/database"
import { errorIn } from "@reefkv/database"
import { backupAsOf, messageOf } from "@reefkv/wire"
import { statusOfAll } from "./BackupAlarm.ts"

/**
 * Returns the status, after recording on disk if the backup has no writer, so that `ctl status` and other processes see
 * that at once. There is no writer if this process owns the directory. A guest process also records it when it closes
 * after the last writer has closed, because the guest may have written since then.
 */
export const readDirectoryStatus = (
  directory: string,
  { hasNoWriter, isClosing }: { readonly isClosing: boolean; readonly hasNoWriter: boolean }
): BackupStatus | undefined => {
  try {
    const problem = `process ${process.pid} has opened the directory without the option backup`
    // When closing, mark the backup only if its writer has closed, because the next owner may already have started a
    // writer.
    if (isClosing) markUnattended(directory, problem, { onlyIfClosed: true })
    else if (hasNoWriter) markUnattended(directory, problem)
    const reports = readReports(directory).map((report) => backupAsOf(report, Date.now()))
    return statusOfAll(reports, "directory")
  } catch (error) {
    throw errorIn("backupStatus", messageOf(error), "refused")
  }
}
