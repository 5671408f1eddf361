/**
 * Runs the function of a transaction, for the program or for a queue. The store repeats the function after a conflict.
 * This module repeats it if one of its writes had to wait for a unique index.
 */
import { AwaitedCalls, isOwnTransaction, Replays, type StoreTransaction, type TransactionOptions } from "@reefkv/client"
import type { CallMeter } from "../calls/CallMeter.ts"
import type { CallInRun, ProgramRun } from "../calls/ProgramRuns.ts"
import { transactionAccess } from "../collections/tables/transactionAccess.ts"
import { KvError } from "../errors/errors.ts"
import { takenCopyOf } from "../schemas/values/copies.ts"
import type { DatabaseTransaction } from "./Database.ts"
import type { Purpose } from "./InternalStore.ts"
import { makeTransaction, type TransactionHost } from "./TransactionCalls.ts"
import { TransactionPlans } from "./TransactionPlans.ts"

const copyOfItem = (item: unknown): unknown => takenCopyOf(item) ?? item

/**
 * Runs a function of the program, which must not receive the store's transaction. `nested` is set if the function of
 * another transaction has made the call.
 */
export const runForProgram = <A>(
  host: TransactionHost,
  body: (tx: DatabaseTransaction) => A | Promise<A>,
  options?: TransactionOptions,
  meter?: CallMeter,
  nested?: CallInRun
): Promise<A> => {
  if (typeof body === "function") return runTransaction(host, "program", (tx) => body(tx), options, meter, nested)
  const message = `transaction needs a function, got ${typeof body}`
  return Promise.reject(new KvError({ reason: "invalid-argument", message }))
}

export const runTransaction = async <A>(
  host: TransactionHost,
  purpose: Purpose,
  body: (tx: DatabaseTransaction, txn: StoreTransaction) => A | Promise<A>,
  options?: TransactionOptions,
  meter?: CallMeter,
  nested?: CallInRun
): Promise<A> => {
  const { clock, queries, shapes, store, unfilled, writes } = host
  queries.checkOutside("a transaction")
  let runs = 0
  let last: StoreTransaction | undefined
  const plans = new TransactionPlans()
  const isProgram = purpose === "program"
  const replays = isProgram ? new Replays(copyOfItem) : undefined
  let current: ProgramRun | undefined
  // awaitedByRun.ts looks for the name of this method in stack traces.
  const { reefkvTransactionRun: run } = {
    async reefkvTransactionRun(txn: StoreTransaction): Promise<A> {
      if (current !== undefined) host.runs.onLost(current, "repeated")
      // The first run of the library's own transaction has no async context of its own.
      const own = isProgram && !isOwnTransaction(options) ? host.runs.enter(txn) : undefined
      current = own
      replays?.onRun()
      plans.onRun(txn)
      last = txn
      runs += 1
      if (meter !== undefined) meter.attempts = runs
      if (nested !== undefined) await nested.beforeInner()
      const awaited = isProgram ? new AwaitedCalls(txn) : undefined
      const access = transactionAccess(shapes, txn, store.intendWriteIn(txn), meter, plans, awaited)
      const result = await body(makeTransaction(host, txn, access, replays), txn)
      const checking = awaited?.check()
      if (checking !== undefined) await checking
      // The steps of a queue call can outlast the call's failure, and this package need not await its own writes.
      const settling = access.calls.settled()
      if (settling !== undefined) await settling
      // The function may have caught the error of a write through `db`, or of a write that must wait for an index.
      const refusal = own?.refusal ?? unfilled.refusalIn(txn)
      if (refusal !== undefined) throw refusal
      own?.open.keepLaterReads()
      if (nested !== undefined && own !== undefined) await nested.afterInner(own)
      if (writes.snapshots !== undefined) await writes.snapshots
      if (isProgram) writes.checkNotGivenUp()
      return result
    }
  }
  for (let left = options, firstMs: number | undefined; ;) {
    try {
      return await store.for(purpose).transaction(run, left)
    } catch (error) {
      const refusal = last && unfilled.refusalIn(last)
      if (refusal === undefined || runs === options?.attempts) {
        // The outcome of an undetermined commit is unknown.
        const hasFailed = !(error instanceof KvError && error.reason === "undetermined")
        if (current !== undefined && hasFailed) host.runs.onLost(current, "failed")
        // A KvError is no result of the reads, and its transaction may have read more than can be checked.
        if (current !== undefined && !(error instanceof KvError)) nested?.afterFailedInner(current)
        throw plans.explained(error)
      }
      last = undefined
      if (options?.attempts !== undefined) left = { ...options, attempts: options.attempts - runs }
      firstMs ??= clock.nowMs()
      await unfilled.wait(refusal, firstMs, options?.timeoutMs)
    }
  }
}
