import type { Archive, ArchiveError } from "@reefkv/archive/internal"
import type { Obstacle, WriteGate } from "@reefkv/client/internal/embedded"
import type { Effect } from "effect"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import type { WriterOptions } from "../writer/WriterState.ts"

export interface HandoverParts {
  readonly archive: Archive
  /** Opens a folder of the archive as a user would. `within` does not do, because encryption binds an object to its whole name. */
  readonly openFolder: (folder: string) => Effect.Effect<Archive, ArchiveError>
  /** Its writes do not pass the gate. */
  readonly endpoint: BackupEndpoint
  readonly gate: WriteGate
  /** The option `durable`: a commit is acknowledged only when the archive has it. */
  readonly isDurable?: boolean
  readonly options: WriterOptions
  /** The rank of this database. The first call fixes it, with the number of the last log object. */
  readonly rankAt: (lastNumber: number) => string
  /** The database has dropped writes that the archive lacks. */
  readonly onSetAside: (message: string) => void
  /** Monotonic. */
  readonly nowMs: () => number
  readonly wallMs: () => number
}

export const waitBecause = (message: string): Obstacle => ({ isFinal: false, message })
