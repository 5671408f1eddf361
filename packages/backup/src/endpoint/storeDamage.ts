/**
 * Reports damage in the database that a backup reads. Damage in an archive is different, and is reported as a
 * BackupError.
 */

import { mayBeFailedRead } from "@reefkv/base"
import { KvError } from "@reefkv/client"
import { codeOfText, DATA_DAMAGED, doubledMs } from "@reefkv/wire"

/**
 * Builds the text of a problem that damage causes. Its prefix gives the code `damaged` to every error that carries the
 * text. The code thus survives where only the text is passed on: through the write gate of a durable database, to other
 * processes that share a directory, and from the leader of a cluster.
 */
export const damageProblem = (consequence: string, cause: string): string => `${DATA_DAMAGED}${consequence}: ${cause}`

export const isDamageProblem = (problem: string | undefined): boolean => codeOfText(problem ?? "") === "damaged"

/**
 * The pause before a retry after lasting damage. It is long because each attempt reads much data, and damage stays
 * unless a range deletion removes it.
 */
const lastingPauseMs = 3_600_000
const firstPauseMs = 5_000
const failedReadPauseMsMax = 300_000

/**
 * Returns the backoff after `failures` consecutive attempts have met damage. It starts short if the damage may be only
 * a transient read error.
 */
export const damagePauseMs = (problem: string, failures: number): number =>
  mayBeFailedRead(problem) ? doubledMs(firstPauseMs, failures - 1, failedReadPauseMsMax) : lastingPauseMs

/** Returns the store's description of its damage, or undefined if the error is not about damage. */
export const storeDamageIn = (error: unknown): string | undefined => {
  if (!(error instanceof KvError) || error.code !== "damaged") return undefined
  const at = error.message.indexOf(DATA_DAMAGED)
  return at < 0 ? error.message : error.message.slice(at + DATA_DAMAGED.length)
}
