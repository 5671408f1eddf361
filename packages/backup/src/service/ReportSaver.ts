import { type BackupReport, continueReport, hasNewState } from "@reefkv/wire"
import { readReports, writeReport } from "./reportFiles.ts"

/**
 * How often an unchanged state is saved. Each save costs a sync, and other processes see reports that are up to this
 * old.
 */
const saveEveryMs = 5_000

/**
 * Saves the status reports of one backup writer in the database's directory. Without a directory, it only keeps the
 * last report in memory.
 */
export class ReportSaver {
  private readonly directory: string | undefined
  private saved: BackupReport | undefined

  constructor(directory: string | undefined) {
    this.directory = directory
  }

  /** Returns `report`, completed with the progress from the last saved report, which may be an earlier writer's. */
  continued(report: BackupReport): BackupReport {
    return continueReport(this.saved, report)
  }

  /**
   * Saves the report if it is urgent, due, or has a new state. Throws if the directory cannot be written; the next
   * attempt then follows after the usual interval.
   */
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
