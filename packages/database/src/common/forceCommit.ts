/** What collections do differently while another database may hold the archive of `restoreIfEmpty`. */
import type { ByteStore, KvTransaction } from "@reefkv/client/facade"
import { fillerKey } from "@reefkv/format"
import { CollectionError } from "./errors.ts"

/** No collection has an empty name, so this key never has a value. */
const unusedKey = fillerKey("")

/**
 * A standby can lack the newest rows. A `delete` or an `update` that finds no row would write nothing, and would be acknowledged
 * without asking for the archive. With one more mutation the transaction reaches the gate, and runs again on the current data.
 */
export const forceCommit = (txn: KvTransaction): void => txn.delete(unusedKey)

/** Afterwards the database has all rows of the former holder. It rejects like any other write of a standby. */
export const takeArchive = (store: ByteStore, signal?: AbortSignal): Promise<void> =>
  store.transaction(async (txn) => forceCommit(txn), { isolation: "snapshot", ...(signal && { signal }) })

/**
 * The holder may have deleted the row that makes a write of a standby fail as a duplicate. Such a transaction never reaches the gate,
 * so it runs once more on the current data.
 */
export const recheckingDuplicates = (store: ByteStore, isStandby: () => boolean): ByteStore => ({
  ...store,
  transaction: (body, options) => {
    if (!isStandby()) return store.transaction(body, options)
    return store.transaction(body, options).catch(async (error: unknown) => {
      const isDuplicate = error instanceof CollectionError && (error.reason === "exists" || error.reason === "taken")
      if (!isDuplicate || options?.attempts === 1) throw error
      await takeArchive(store, options?.signal)
      return store.transaction(body, options)
    })
  }
})
