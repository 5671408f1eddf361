/** Counts the rows that the schema changes of one database have rewritten, for `rowsChanged` of their errors. */
import type { Store, StoreTransaction } from "@reefkv/client"
import { afterRewrites } from "../../calls/rowsChanged.ts"

/**
 * The number of rows that each open transaction has rewritten. One count suffices, because a transaction of a schema
 * change writes only one collection.
 */
const uncommitted = new WeakMap<StoreTransaction, { readonly collection: string; readonly count: number }>()

/** Must be called after each write of a row. The row is counted once the transaction has committed. */
export const onRowRewritten = (txn: StoreTransaction, collection: string): void => {
  uncommitted.set(txn, { collection, count: (uncommitted.get(txn)?.count ?? 0) + 1 })
}

export class RewrittenRows {
  /** The store that counts the rewritten rows of its committed transactions. Schema changes must use this store. */
  readonly store: Store
  private readonly counts = new Map<string, number>()

  constructor(store: Store) {
    const transaction: Store["transaction"] = async (body, options) => {
      let lastRun: StoreTransaction | undefined
      const result = await store.transaction((txn) => {
        lastRun = txn
        return body(txn)
      }, options)
      const rows = lastRun && uncommitted.get(lastRun)
      if (rows !== undefined) this.counts.set(rows.collection, this.countOf(rows.collection) + rows.count)
      return result
    }
    this.store = { ...store, transaction }
  }

  /**
   * Runs `change`, and sets `rowsChanged` on its error to the number of the collection's rows that were rewritten
   * meanwhile. This includes the rows of a backfill that was already running, because a call can join such a backfill.
   */
  async during<A>(collection: string, change: () => Promise<A>): Promise<A> {
    const before = this.countOf(collection)
    try {
      return await change()
    } catch (error) {
      throw afterRewrites(error, this.countOf(collection) - before)
    }
  }

  private countOf(collection: string): number {
    return this.counts.get(collection) ?? 0
  }
}
