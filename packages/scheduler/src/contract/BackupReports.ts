import type { BackupReport } from "@reefkv/wire/internal/backupReport"
import type { Effect } from "effect"
import type { SchedulerError } from "../common/SchedulerError.ts"

/** What the scheduler knows of the cluster's continuous backups. */
export interface BackupReports {
  /** The current reports, by the name of the archive. */
  all(): ReadonlyArray<BackupReport>
  /** The scheduler replaces `reported_ms` by its own time. */
  report(report: BackupReport): Effect.Effect<void, SchedulerError>
  /** Several machines can have an archive with this name. */
  forget(to: string, options?: { readonly onlyStopped: boolean }): Effect.Effect<void, SchedulerError>
}
