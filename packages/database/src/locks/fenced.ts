/**
 * Fences the transactions of a lock holder. A process that is paused for longer than its lease still believes that it
 * holds the lock, because its signal is aborted only when the next renewal fails. Without fencing, it could meanwhile
 * write entries of an index that another process has dropped.
 */
import type { KvSnapshot, Store } from "@reefkv/client"
import { errorIn } from "../errors/errors.ts"
import { later } from "../format/timestamps.ts"
import { recordOf } from "./lock.ts"

/** Returns a store whose transactions commit only while no other process has taken the lock. `name` is for errors. */
export const fenced = (store: Store, key: Uint8Array, name: string, token: bigint): Store => {
  /** Returns the last timestamp at which this process certainly holds the lock, or 0 if it has lost the lock. */
  const heldUntil = async (reader: KvSnapshot): Promise<bigint> => {
    const record = recordOf(await reader.get(key))
    if (record.token !== token) return 0n
    // A lease that has ended still counts until another process takes the lock.
    const [leaseEnd, now] = [later(0n, record.until) - 1n, await reader.timestamp()]
    return leaseEnd > now ? leaseEnd : now
  }
  return {
    ...store,
    transaction: (body, options) =>
      store.transaction(async (txn) => {
        const timestamp = await heldUntil(txn)
        if (timestamp === 0n) throw errorIn(`lock ${name}`, "another process has taken it. Repeat the call", "deadline")
        txn.limitCommit({ timestamp, renew: () => heldUntil(store.snapshot()) })
        return body(txn)
      }, options)
  }
}
