/** Damage of the database that a backup reads. It is not the damage of an archive, which a BackupError reports. */
import { KvError } from "@reefkv/client"
import { mayBeFailedRead } from "@reefkv/disk/internal"
import { codeOfText, DATA_DAMAGED } from "@reefkv/wire/internal"

/**
 * The text of a problem that damage causes. Its first words give it the code `damaged` in every error that carries it: through the
 * gate of a durable database, to the guests of a directory, and from the leader of a cluster.
 */
export const damageProblem = (consequence: string, cause: string): string => `${DATA_DAMAGED}${consequence}: ${cause}`

export const isDamageProblem = (problem: string | undefined): boolean => codeOfText(problem ?? "") === "damaged"

/** Damage stays unless a range deletion removes it, and each attempt reads much data. */
const lastingPauseMs = 3_600_000
const firstPauseMs = 5_000
const failedReadPauseMsMax = 300_000

/** The pause after `failures` attempts in a row have met damage. It is short at first if that may be a failed read. */
export const damagePauseMs = (problem: string, failures: number): number =>
  mayBeFailedRead(problem) ? Math.min(firstPauseMs * 2 ** (failures - 1), failedReadPauseMsMax) : lastingPauseMs

/** What the store has said about its damage. Undefined for any other error. */
export const storeDamageIn = (error: unknown): string | undefined => {
  if (!(error instanceof KvError) || error.code !== "damaged") return undefined
  const at = error.message.indexOf(DATA_DAMAGED)
  return at < 0 ? error.message : error.message.slice(at + DATA_DAMAGED.length)
}
