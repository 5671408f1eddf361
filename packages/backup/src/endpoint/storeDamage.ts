/** Damage of the database that a backup reads. It is not the damage of an archive, which a BackupError reports. */
import { KvError } from "@reefkv/client"
import { codeOfText, DATA_DAMAGED } from "@reefkv/wire/internal"

/**
 * The text of a problem that damage causes. Its first words give it the code `damaged` in every error that carries it: through the
 * gate of a durable database, to the guests of a directory, and from the leader of a cluster.
 */
export const damageProblem = (consequence: string, cause: string): string => `${DATA_DAMAGED}${consequence}: ${cause}`

export const isDamageProblem = (problem: string | undefined): boolean => codeOfText(problem ?? "") === "damaged"

/** What the store has said about its damage. Undefined for any other error. */
export const storeDamageIn = (error: unknown): string | undefined => {
  if (!(error instanceof KvError) || error.code !== "damaged") return undefined
  const at = error.message.indexOf(DATA_DAMAGED)
  return at < 0 ? error.message : error.message.slice(at + DATA_DAMAGED.length)
}
