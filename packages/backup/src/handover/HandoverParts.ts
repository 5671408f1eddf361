import type { Obstacle, WriteGate } from "@reefkv/embedded"
import type { Effect } from "effect"
import type { Archive, ArchiveError } from "../archive/Archive.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import type { WriterOptions } from "../writer/WriterState.ts"
import { admitMs } from "./timing.ts"

export interface HandoverParts {
  readonly archive: Archive
  /**
   * Opens a subfolder of the archive as an archive of its own, so that a user can restore from it. `within` would not
   * work, because encryption binds each object to its full name.
   */
  readonly openFolder: (folder: string) => Effect.Effect<Archive, ArchiveError>
  /** Access to the database. Writes through it bypass the write gate. */
  readonly endpoint: BackupEndpoint
  readonly gate: WriteGate
  /** The option `durable`: a commit is acknowledged only when the archive has it. */
  readonly isDurable?: boolean
  readonly options: WriterOptions
  /**
   * Returns this database's rank. It refuses writes at once beside a holder of a higher rank. The first call fixes the
   * rank, from the number of the last log object.
   */
  readonly rankAt: (lastNumber: number) => string
  /** Called when the database has discarded writes that the archive lacks. */
  readonly onSetAside: (message: string) => void
  /** Returns the time on a monotonic clock. */
  readonly nowMs: () => number
  readonly wallMs: () => number
}

export const waitBecause = (message: string): Obstacle => ({ isFinal: false, message })

/** The end of the message for a write that waits because the archive does not answer. */
export const outageAdvice = ({ isDurable }: Pick<HandoverParts, "isDurable">): string =>
  isDurable === true
    ? ""
    : `. With restoreIfEmpty, writes stop ${admitMs / 1_000} s into an outage of the archive, because another database may take over. With a volume, remove restoreIfEmpty`
