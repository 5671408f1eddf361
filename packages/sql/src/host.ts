/** Finds the internals of a database that SQL needs, and refuses SQL in contexts where it cannot work correctly. */
import { callingRun, localProcess } from "@reefkv/client"
import type { Database } from "@reefkv/database"
import { errorIn, type Host, hostOf } from "@reefkv/database"

const refuseSimulation = (): void => {
  if (localProcess.refuseRealDatabase === undefined) return
  throw errorIn("sql", "SQL cannot be used in simulate, because its thread does not run on simulated time", "refused")
}

/** Two copies cannot share a SQL copy: each has its own Effect runtime, and its own context of the running transaction. */
const oneCopyAdvice =
  'A bundler can make several copies. In Next.js, add serverExternalPackages: ["reefkv"] to next.config.ts. Otherwise keep reefkv out of your bundle, and check with "npm ls reefkv" that it is installed only once'

export const findHost = (db: Database): Host => {
  refuseSimulation()
  const host = hostOf(db)
  if (host !== undefined) return host
  const problem = "the first argument must be a database, from an awaited open or connect of the same copy of reefkv"
  throw errorIn("openSql", typeof db?.transaction === "function" ? `${problem}. ${oneCopyAdvice}` : problem)
}

/**
 * Refuses SQL inside a simulation, a transaction or a live query. Transactions and live queries could not track what a
 * statement reads.
 */
export const checkCaller = ({ queries }: Host): void => {
  refuseSimulation()
  queries.checkOutside("SQL")
  if (callingRun() !== undefined)
    throw errorIn("sql", "a query cannot be part of a transaction. Read through tx.in, or wrap the query in db.outside")
}
