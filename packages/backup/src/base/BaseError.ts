/** The errors of writing and restoring a base, which is the backup of a database at one timestamp. */

import type { KvError } from "@reefkv/client"
import { Effect, Schedule } from "effect"
import type { ArchiveError } from "../archive/Archive.ts"
import type { BackupError } from "../common/BackupError.ts"

export type BaseError = ArchiveError | BackupError | KvError

const repeatsMax = 3
const firstPauseMs = 500

/**
 * Retries the work on one file if the connection to the archive breaks. Without retries, a large backup might never
 * finish. A request that has timed out is not retried, because it has already taken a minute.
 */
export const withArchiveRetries = <A, E extends BaseError, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.retry(work, {
    while: (error: BaseError) =>
      error._tag === "ArchiveError" && error.reason === "unreachable" && error.isLasting !== true,
    schedule: Schedule.exponential(firstPauseMs),
    times: repeatsMax
  })
