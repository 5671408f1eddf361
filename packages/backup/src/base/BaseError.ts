/** The errors of writing and restoring a base. */
import type { ArchiveError } from "@reefkv/archive/internal"
import type { KvError } from "@reefkv/client"
import { Effect, Schedule } from "effect"
import type { BackupError } from "../common/BackupError.ts"

export type BaseError = ArchiveError | BackupError | KvError

const repeatsMax = 3
const firstPauseMs = 500

/**
 * Repeats the work on one file if the connection to the archive breaks. Otherwise a large base might never be finished. A request
 * to a silent server has taken a minute already, so it is not repeated.
 */
export const withArchiveRetries = <A, E extends BaseError, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.retry(work, {
    while: (error: BaseError) =>
      error._tag === "ArchiveError" && error.reason === "unreachable" && error.isLasting !== true,
    schedule: Schedule.exponential(firstPauseMs),
    times: repeatsMax
  })
