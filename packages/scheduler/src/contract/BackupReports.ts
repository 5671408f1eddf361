import type { BackupReport } from "@reefkv/wire"
import type { Effect } from "effect"
import type { SchedulerError } from "../common/SchedulerError.ts"

/** What the scheduler knows of the cluster's continuous backups. */
export interface BackupReports {
  /** The current reports, by the name of the archive. */
  all(): ReadonlyArray<BackupReport>
  /** The reports as they were made, without the adjustment to the present time. */
  saved(): ReadonlyArray<BackupReport>
  /** Records the report of a backup. The scheduler replaces `reported_ms` by its own time. */
  report(report: BackupReport): Effect.Effect<void, SchedulerError>
  /**
   * Deletes the reports of all backups to the archive `to`. There can be several, because several machines can have an
   * archive with the same name. With `onlyStopped`, only the reports of stopped backups are deleted.
   */
  forget(to: string, options?: { readonly onlyStopped: boolean }): Effect.Effect<void, SchedulerError>
}
