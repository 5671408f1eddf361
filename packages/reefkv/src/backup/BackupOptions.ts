import type { ArchiveAccess, Duration } from "@reefkv/database"

/** The option `backup` of `open`. */
export interface BackupOptions extends ArchiveAccess {
  /**
   * The archive: a folder, or `s3://bucket/prefix`. Give the same value to every process that opens the directory, and
   * to every node of a cluster. `undefined` is refused, so a variable that is not set cannot turn the backup off.
   */
  readonly to: string | undefined
  /** Every moment of this period can be restored. Older parts of the archive are deleted. Default `"30d"`. */
  readonly keep?: Duration | undefined
  /**
   * The time between two uploads of changes, from `"100ms"` to `"1h"`. A longer interval costs fewer requests, but if
   * the machine is lost, so are the changes of one interval. `close()` uploads the remaining changes at once. Default
   * `"750ms"`.
   */
  readonly interval?: Duration | undefined
  /**
   * If the database is empty, `open` first restores the newest state of the archive. It rejects if the archive cannot
   * be read, or if a cluster or a database without this option has not closed it.
   * If several embedded databases have this option and one archive, only one of them accepts writes at a time.
   * The others wait until it has closed, and its writes stop 6 s into an outage of the archive. With a volume, leave
   * this option out. A new database or an older copy then refuses to open beside an archive that has data.
   */
  readonly restoreIfEmpty?: boolean | undefined
  /**
   * A commit is acknowledged, and visible to reads, only when the archive has it. So a write takes as long as an
   * upload, and fails while the archive is unreachable. Raw writes are refused. This option is for embedded databases,
   * and implies `restoreIfEmpty`.
   */
  readonly durable?: boolean | undefined
}
