import { type BackupReport, continueReport, hasNewState } from "@reefkv/wire/internal/backupReport"
import { readReports, writeReport } from "./reportFiles.ts"

/** Each save is a sync, and the other processes see times of at most this age. */
const saveEveryMs = 5_000

/** Saves the reports of one writer in its directory. Without a directory it only keeps the last one. */
export class ReportSaver {
  private readonly directory: string | undefined
  private saved: BackupReport | undefined

  constructor(directory: string | undefined) {
    this.directory = directory
  }

  /** `report`, with what an earlier writer has reached. */
  continued(report: BackupReport): BackupReport {
    return continueReport(this.saved, report)
  }

  /** Throws if the directory cannot be written. The next attempt follows after the usual interval. */
  save(given: BackupReport, { isUrgent = false } = {}): void {
    const { directory, saved } = this
    const isDue = saved === undefined || Math.abs(given.reported_ms - saved.reported_ms) >= saveEveryMs
    const report = continueReport(saved, given)
    if (!isUrgent && !isDue && !hasNewState(saved, report)) return
    this.saved = report
    if (directory === undefined) return
    if (saved === undefined)
      this.saved = continueReport(
        readReports(directory).find(({ to }) => to === given.to),
        given
      )
    writeReport(directory, this.saved)
  }
}
