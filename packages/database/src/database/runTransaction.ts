/**
 * Runs the function of a transaction, for the program or for a queue. The store repeats the function after a conflict.
 * This module repeats it if one of its writes had to wait for a unique index.
 */
import { AwaitedCalls, type StoreTransaction, type TransactionOptions } from "@reefkv/client"
import type { CallMeter } from "../calls/CallMeter.ts"
import { transactionAccess } from "../collections/tables/transactionAccess.ts"
import { KvError } from "../errors/errors.ts"
import type { DatabaseTransaction } from "./Database.ts"
import type { Purpose } from "./InternalStore.ts"
import { makeTransaction, type TransactionHost } from "./TransactionCalls.ts"
import { TransactionPlans } from "./TransactionPlans.ts"

/** Runs a function of the program, which must not receive the store's transaction. */
export const runForProgram = <A>(
  host: TransactionHost,
  body: (tx: DatabaseTransaction) => A | Promise<A>,
  options?: TransactionOptions,
  meter?: CallMeter
): Promise<A> => {
  if (typeof body === "function") return runTransaction(host, "program", (tx) => body(tx), options, meter)
  const message = `transaction needs a function, got ${typeof body}`
  return Promise.reject(new KvError({ reason: "invalid-argument", message }))
}

export const runTransaction = async <A>(
  host: TransactionHost,
  purpose: Purpose,
  body: (tx: DatabaseTransaction, txn: StoreTransaction) => A | Promise<A>,
  options?: TransactionOptions,
  meter?: CallMeter
): Promise<A> => {
  const { clock, queries, shapes, store, unfilled, writes } = host
  queries.checkOutside("a transaction")
  let runs = 0
  let last: StoreTransaction | undefined
  const plans = new TransactionPlans()
  const run = async (txn: StoreTransaction): Promise<A> => {
    plans.onRun(txn)
    last = txn
    runs += 1
    if (meter !== undefined) meter.attempts = runs
    const awaited = purpose === "program" ? new AwaitedCalls(txn) : undefined
    const access = transactionAccess(shapes, txn, store.intendWriteIn(txn), meter, plans, awaited)
    const result = await body(makeTransaction(host, txn, access), txn)
    const checking = awaited?.check()
    if (checking !== undefined) await checking
    // The steps of a queue call can outlast the call's failure, and this package need not await its own writes.
    const settling = access.calls.settled()
    if (settling !== undefined) await settling
    // The function may have caught the error of a write that must wait for an index.
    const refusal = unfilled.refusalIn(txn)
    if (refusal !== undefined) throw refusal
    if (writes.snapshots !== undefined) await writes.snapshots
    if (purpose === "program") writes.checkNotGivenUp()
    return result
  }
  for (let left = options, firstMs: number | undefined; ;) {
    try {
      return await store.for(purpose).transaction(run, left)
    } catch (error) {
      const refusal = last && unfilled.refusalIn(last)
      if (refusal === undefined || runs === options?.attempts) throw plans.explained(error)
      last = undefined
      if (options?.attempts !== undefined) left = { ...options, attempts: options.attempts - runs }
      firstMs ??= clock.nowMs()
      await unfilled.wait(refusal, firstMs, options?.timeoutMs)
    }
  }
}
