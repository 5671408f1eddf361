/** What the writer of a continuous backup reports. */
import type { Interval } from "../log/Timeline.ts"

export interface BackupStatus {
  /** The folder or `s3://bucket/prefix`. */
  readonly to: string
  /**
   * - `starting`: the writer looks for its place in the archive.
   * - `base`: it copies all data, and the present cannot be restored until it has finished.
   * - `following`: it sends each change. It may write a further base meanwhile.
   * - `failing`: an attempt has failed, and the writer tries again.
   * - `stopped`: the writer must not continue this archive, or it was closed.
   */
  readonly state: "starting" | "base" | "following" | "failing" | "stopped"
  /** The age of the oldest commit or raw write that the archive cannot restore yet. It is 0 if there is none. */
  readonly lagMs: number
  /**
   * The times that a restore accepts, oldest first. While the database is idle, the writer sends nothing and `until`
   * does not advance.
   */
  readonly restorable: ReadonlyArray<Interval>
  /** Why the state is `failing` or `stopped`. */
  readonly problem?: string
}

export interface WriterEvent {
  readonly type: "base" | "gap" | "failing" | "recovered" | "stopped" | "superseded" | "taken"
  readonly message: string
  /** Set if this writer has stopped because another writer has continued the archive. */
  readonly isSuperseded?: true
  /**
   * Set if the writer has stopped because the store lacks commits that are already in the archive. The store itself
   * cannot notice that loss.
   */
  readonly hasLostCommits?: true
}
