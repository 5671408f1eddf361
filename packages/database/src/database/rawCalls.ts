/** The object `db.raw`. It also carries the internals that `reefkv/sql`, `reefkv/testing` and the adapters need. */
import { type ByteStore, defaultTimeoutMs, ownTransaction, type Store } from "@reefkv/client"
import { type CallScope, directScope, wrapMethods } from "../calls/publicCalls.ts"
import type { WriteAccess } from "../collections/writes/WriteAccess.ts"
import { type CompoundWrite, compoundWrite } from "./compoundWrite.ts"
import type { Database } from "./Database.ts"
import type { DatabaseOptions } from "./DatabaseOptions.ts"
import { addInternals } from "./internals.ts"
import { runForProgram } from "./runTransaction.ts"
import type { TransactionHost } from "./TransactionCalls.ts"

/** `queued` is the store `raw` behind the database's write queue. */
export const rawCalls = (
  host: TransactionHost,
  tables: WriteAccess,
  raw: Store,
  queued: ByteStore,
  { embedded, timeoutMs = defaultTimeoutMs }: DatabaseOptions
): ByteStore => {
  const { background, onEvent, queries, shapes, slowCalls, store } = host
  const scopeOf = (prefix: string): CallScope => ({ ...directScope(slowCalls, "raw", prefix), isRaw: true })
  const snapshot: ByteStore["snapshot"] =
    slowCalls === undefined ? queued.snapshot : (...args) => wrapMethods(queued.snapshot(...args), scopeOf("snapshot."))
  const run: CompoundWrite<Database["transaction"]> = (collection, claim, write) =>
    tables.inOrder(collection, claim, (permit) => {
      permit.begin()
      // Bring a standby up to date first, because the write may read outside its transactions to list the rows that it
      // deletes.
      const start = () => write((body, options = ownTransaction) => runForProgram(host, body, options))
      return store.makeCurrent("plain")?.then(start) ?? start()
    })
  const calls = { ...wrapMethods({ ...queued, snapshot }, scopeOf("")), [compoundWrite]: { run } }
  addInternals(calls, { store: raw, shapes, background, queries, onEvent, timeoutMs }, embedded)
  return calls
}
