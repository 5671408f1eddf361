/**
 * Keeps an adapter's calls out of the transaction whose function happens to use the adapter. The adapter's interface
 * has no `tx`, so the program could not make those calls through the transaction.
 */
import type { Database } from "./Database.ts"

/** A database that the previous release has opened lacks `outside`, and does not need it. */
export const outsideOf = <A>(db: Partial<Pick<Database, "outside">>, work: () => A): A =>
  db.outside === undefined ? work() : db.outside(work)
