/** Builds the object `db` on a store. `Database` documents its methods. */

import {
  checkSurplus,
  hold,
  outside,
  reachabilityProbe,
  type Store,
  type TransactionOptions,
  throughQueue
} from "@reefkv/client"
import { asPartOfRun } from "../calls/awaitedByRun.ts"
import type { CallMeter } from "../calls/CallMeter.ts"
import { directScope, wrapMethods } from "../calls/publicCalls.ts"
import { TableReads } from "../collections/tables/TableReads.ts"
import { errorIn, KvError } from "../errors/errors.ts"
import type { KeyPart } from "../format/key.ts"
import { describeKey, shown } from "../format/shown.ts"
import { makeLive } from "../live/makeLive.ts"
import { type Lease, type LockOptions, withLock } from "../locks/lock.ts"
import { queueTransaction, type Transact } from "../queues/definitions/queue.ts"
import { Queues } from "../queues/Queues.ts"
import { callingJobSignal, inCallingJob } from "../queues/sending/jobContext.ts"
import { partsOf, storedKey } from "../store/storedKey.ts"
import type { Backups } from "./BackupCalls.ts"
import { counterCalls } from "./counterCalls.ts"
import type { Database, DatabaseTransaction } from "./Database.ts"
import type { DatabaseOptions } from "./DatabaseOptions.ts"
import { directAccess, directTables } from "./directTables.ts"
import type { Purpose } from "./InternalStore.ts"
import { rareChanges } from "./loadChanges.ts"
import { rawCalls } from "./rawCalls.ts"
import { runForProgram, runTransaction } from "./runTransaction.ts"
import { makeServices, type Services } from "./services.ts"
import { makeSnapshot } from "./snapshots.ts"
import type { TransactionHost } from "./TransactionCalls.ts"

export const makeDatabase = (raw: Store, options: DatabaseOptions): Database => {
  const host = withQueues(makeServices(raw, options), options.processName)
  const { background, clock, queries, rawStore, shapes, store, writes } = host
  const tables = directAccess(host, options.batchShare)
  const queued = throughQueue(rawStore, writes)
  const live = makeLive({ store, shapes, clock, context: queries }, background.signal)
  let closing: Promise<void> | undefined
  const close = (): Promise<void> => (closing ??= hold(closeDatabase(host, options.isEmbedded)))
  const database: Omit<Database, "outside"> = {
    in: directTables(host, tables),
    transaction: (body, options) => programTransaction(host, body, options),
    snapshot: (options) => makeSnapshot(host, queued.snapshot(options)),
    live: (query, options) => live(query, options),
    lock: (key, options, body) => lock(host, key, options, body),
    deleteExpired: (collection, options) => {
      queries.checkOutside("db.deleteExpired")
      return writes.track("writes", async () =>
        (await rareChanges()).deleteExpiredRows(store.for("write"), shapes, collection, options)
      )
    },
    ...counterCalls(host),
    ...host.schemaChanges,
    ...backupCalls(options, background.signal),
    raw: rawCalls(host, tables, raw, queued, options),
    close,
    [Symbol.asyncDispose]: close
  }
  const calls = wrapMethods(database, {
    ...directScope(host.slowCalls, "db"),
    direct: { runs: host.runs, owner: "db" }
  })
  // `outside` is not wrapped, because it must return the very result of its function.
  return Object.assign(calls, { outside: programOutside })
}

const programOutside = <A>(work: () => A, ...surplus: ReadonlyArray<unknown>): A => {
  checkSurplus("outside", 1, surplus)
  if (typeof work === "function") return outside(work)
  throw errorIn("outside", `the argument must be a function that makes the calls, got ${shown(work)}`)
}

/** Adds the queues. They run their own transactions, and a transaction can send to a queue. */
const withQueues = (services: Services, processName: string | undefined): TransactionHost => {
  const { background, onEvent, shapes, store, writes } = services
  const transactionFor =
    (purpose: Purpose): Transact =>
    (body, options) =>
      runTransaction(host, purpose, (tx, txn) => body(queueTransaction(tx, txn)), options)
  const queues: Queues = new Queues(
    {
      store,
      shapes,
      background,
      onEvent,
      processName,
      transaction: transactionFor("plain"),
      write: transactionFor("write"),
      writeIfChanged: transactionFor("decision"),
      snapshot: (options) => {
        const view = store.snapshot(options)
        return {
          in: (rows) => new TableReads({ kind: "readOnly", shapes, reader: () => view }, rows),
          timestamp: view.timestamp
        }
      }
    },
    writes,
    rareChanges
  )
  const host: TransactionHost = { ...services, queues }
  return host
}

const programTransaction = <A>(
  host: TransactionHost,
  body: (tx: DatabaseTransaction) => A | Promise<A>,
  options: TransactionOptions | undefined
): Promise<A> => {
  const signal = options?.signal === undefined ? callingJobSignal() : undefined
  const all = signal === undefined ? options : { ...options, signal }
  const inJob = inCallingJob(body)
  const nested = host.runs.startingCall
  void nested?.isAwaited()
  const run = (meter?: CallMeter) =>
    host.writes.track("transactions", () => runForProgram(host, inJob, all, meter, nested))
  return host.slowCalls?.timeTransaction(run) ?? run()
}

const lock = async <A>(
  { background, queries, runs, store }: Services,
  key: ReadonlyArray<KeyPart> | KeyPart,
  options: LockOptions,
  body: (lease: Lease) => A | Promise<A>
): Promise<A> => {
  queries.checkOutside("db.lock")
  const packed = storedKey(key, "lock")
  const isAwaited = typeof body === "function" ? runs.startingCall?.isAwaited() : undefined
  const work: typeof body =
    isAwaited === undefined ? body : async (lease) => ((await isAwaited) ? asPartOfRun(body, lease) : body(lease))
  const locking = withLock(store.for("decision"), packed, describeKey(partsOf(key)), options, background, work)
  // Register the lock as background work, so that `close` waits briefly for its release. Otherwise the next process
  // would have to wait until the lease has ended.
  background.run(async () => {
    await Promise.allSettled([locking])
  })
  return hold(locking)
}

const closeDatabase = async ({ background, queues, store, unfilled, writes }: TransactionHost, isEmbedded = false) => {
  // Stop the consumers before refusing writes, because running jobs may still write. Without consumers nothing is
  // awaited, so the very next call is already refused.
  const stopping = queues.close()
  if (stopping !== undefined) await stopping
  await unfilled.close(writes.close(isEmbedded ? undefined : reachabilityProbe(store)))
  await background.close()
  await store.close()
}

const backupCalls = (
  { backups = notInSimulation, backupStatus = async () => undefined, flushBackup = noBackup }: DatabaseOptions,
  closing: AbortSignal
): Pick<Database, "backup" | "backupStatus" | "flushBackup" | "restore"> => ({
  backup: async (folder, options) => (await hold(backups(closing))).backup(folder, options),
  restore: async (folder, options) => (await hold(backups(closing))).restore(folder, options),
  backupStatus: () => hold(backupStatus()),
  flushBackup: async () => {
    closing.throwIfAborted()
    return hold(flushBackup())
  }
})

const noBackup = (): Promise<void> =>
  Promise.reject(
    new KvError({ reason: "refused", message: "flushBackup: the database was opened without the option backup" })
  )

const notInSimulation = (): Promise<Backups> => {
  const message = "a simulated database cannot be backed up or restored"
  return Promise.reject(new KvError({ reason: "refused", message }))
}
