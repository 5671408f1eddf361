/**
 * Implements `db.outside`. Unlike `outsideTransaction`, it keeps the link to the transaction, so that
 * Nesting.ts can still find a deadlock or a conflict between the two.
 */
import type { AsyncLocalStorage } from "node:async_hooks"
import type { OpenTransaction } from "./OpenTransaction.ts"
import { callingTransaction } from "./runBody.ts"

/** Holds the run that `outside` has left. It is created on first use, because a browser has no AsyncLocalStorage. */
let left: AsyncLocalStorage<OpenTransaction> | undefined

export const outside = <A>(work: () => A): A => {
  const run = callingTransaction()
  if (run === undefined) return work()
  left ??= new (process.getBuiltinModule("node:async_hooks").AsyncLocalStorage)<OpenTransaction>()
  return left.run(run, work)
}

/** Returns the run of a transaction's function that has made the current call, unless the call is in `outside`. */
export const callingRun = (): OpenTransaction | undefined => {
  const run = callingTransaction()
  return run === undefined || left?.getStore() === run ? undefined : run
}
