/** What `open`, `connect` and `simulate` tell a database about its store and its surroundings. */
import type { Reader } from "@reefkv/client"
import type { OnEvent } from "../events/events.ts"
import type { Clock, PeekTime } from "../time/Clock.ts"
import type { Backups } from "./BackupCalls.ts"
import type { Database } from "./Database.ts"
import type { Embedded } from "./internals.ts"
import type { StandbyOptions } from "./standby.ts"

export interface DatabaseOptions extends StandbyOptions {
  readonly backupStatus?: Database["backupStatus"] | undefined
  readonly flushBackup?: Database["flushBackup"] | undefined
  /** The name of this process in the leases of jobs. The default is `host:pid`. */
  readonly processName?: string
  /** How long writes may rely on a cached shape, which lists a collection's indexes; see shapes.ts. */
  readonly leaseMs: number
  /** The factor by which the batches of `load` are smaller than usual. The default is 1. */
  readonly batchShare?: number
  /** The timeout with which the store was opened. */
  readonly timeoutMs?: number | undefined
  readonly onEvent: OnEvent
  readonly slowMs?: number | undefined
  /**
   * Reads the newest data without a snapshot. Set only if the store is in this process.
   * @internal
   */
  readonly newest?: Reader
  /**
   * The clock for waits and leases. It must run at the same speed as the store's timestamps. The default is the real
   * clock.
   */
  readonly clock?: Clock
  /** True for an embedded store. No other program may ever delete its expired rows, so `close` runs a short cleanup. */
  readonly isEmbedded?: boolean
  readonly embedded?: Embedded
  readonly peekTime?: PeekTime | undefined
  /**
   * Loads the functions `backup` and `restore`. A simulated database has none. The signal `closing` is aborted when the
   * database is closed.
   */
  readonly backups?: (closing: AbortSignal) => Promise<Backups>
}
