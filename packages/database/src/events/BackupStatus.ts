export interface BackupStatus {
  /** The folder or `s3://bucket/prefix`. */
  readonly to: string
  /**
   * - `restoring`: `restoreIfEmpty` is filling the cluster.
   * - `starting`: the writer is looking for its place in the archive.
   * - `base`: the writer is copying all data.
   * - `following`: the writer sends each change.
   * - `failing`: the writer cannot go on, and retries.
   * - `stopped`: no process runs the writer.
   */
  readonly state: "restoring" | "starting" | "base" | "following" | "failing" | "stopped"
  /** How far the archive is behind the database, in milliseconds. */
  readonly lagMs: number
  /** The periods that `restore` accepts for `at`, oldest first. Between two periods the archive has a gap. */
  readonly restorable: ReadonlyArray<{ readonly from: Date; readonly until: Date }>
  /**
   * Describes what is wrong and what to do. Present if any backup is stalled, or if a cluster's backup folder is not
   * shared.
   */
  readonly problem?: string
  /** Why the archive's server is unsafe, although the backup works. */
  readonly warning?: string
}
