/**
 * The store as this package uses it. The purpose of a transaction decides its isolation, and what a standby does before
 * it (standby.ts). The errors of all transactions name keys as the program does.
 */
import { ownTransaction, type Store, type StoreTransaction, type TransactionOptions } from "@reefkv/client"
import { throwNamed } from "../errors/namedKeys.ts"
import type { Standby } from "./standby.ts"

/**
 * | purpose     | used by                                    | isolation     | on a standby                         |
 * | ----------- | ------------------------------------------ | ------------- | ------------------------------------ |
 * | `program`   | `db.transaction`                           | the program's | catches up if it is serializable     |
 * | `write`     | `put`, `send` and other direct writes      | snapshot      | commits even if it changes nothing   |
 * | `listWrite` | `update`, `patch` and `delete` of a list   | the program's | commits even if it changes nothing   |
 * | `decision`  | calls that often write nothing, as `lock`  | snapshot      | catches up first                     |
 * | `plain`     | counters, shapes and background work       | snapshot      | runs at once                         |
 */
export type Purpose = "program" | "write" | "listWrite" | "decision" | "plain"

/** Its own `transaction` has the purpose `plain`. */
export interface InternalStore extends Store {
  readonly for: (purpose: Purpose) => Store
  /** Makes reads outside a transaction see all rows. Returns undefined if they do already. */
  readonly makeCurrent: (purpose: Purpose) => Promise<void> | undefined
  /** Called at the start of an attempt. On a standby, returns a function that forces the attempt to commit. */
  readonly intendWriteIn: (txn: StoreTransaction) => (() => void) | undefined
}

export const internalStore = (standby: Standby): InternalStore => {
  const stores: Record<Purpose, Store> = {
    program: withOptions(standby.store, asGiven),
    write: withOptions(standby.forWrites, withSnapshotIsolation),
    listWrite: withOptions(standby.forWrites, asGiven),
    decision: withOptions(standby.forDecisions, withSnapshotIsolation),
    plain: withOptions(standby.store, withSnapshotIsolation)
  }
  return {
    ...stores.plain,
    for: (purpose) => stores[purpose],
    makeCurrent: (purpose) => standby.makeCurrent(stores[purpose]),
    intendWriteIn: standby.intendWriteIn
  }
}

/** Passes the options on, so that a transaction without `isolation` has the default that the program has chosen. */
const asGiven = (options: TransactionOptions | undefined): TransactionOptions | undefined => options

/** The default is `ownTransaction`, which is the fastest kind, and has snapshot isolation too. */
const withSnapshotIsolation: typeof asGiven = (options) =>
  options === undefined ? ownTransaction : { ...options, isolation: "snapshot" }

const withOptions = (store: Store, optionsFor: typeof asGiven): Store => ({
  ...store,
  transaction: (body, options) => store.transaction(body, optionsFor(options)).catch(throwNamed)
})
