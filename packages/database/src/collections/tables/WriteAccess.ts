/** How a table writes: in new transactions of the database, or in the open transaction of the program. */
import type { Space, Start, StoreTransaction, WriteQueue } from "@reefkv/client"
import type { RowClaim } from "../lists/ListWrite.ts"
import type { DirectReads, TransactionReads } from "../rows/ReadAccess.ts"

export type WriteAccess = DirectAccess | TransactionAccess

export interface DirectAccess extends DirectReads, Writes {
  /** The database's write queue. */
  readonly writes: WriteQueue
}

export interface TransactionAccess extends TransactionReads, Writes {
  /** Makes sure that the transaction is decided on current data, even if it finds nothing to write. */
  readonly intendWrite: () => void
}

interface Writes {
  /**
   * Runs `body` in the open transaction, or else in a new transaction. That has snapshot isolation, or with
   * `isIsolated` the isolation of the program's transactions.
   */
  readonly write: <A>(body: (txn: StoreTransaction) => Promise<A>, isIsolated?: boolean) => Promise<A>
  /**
   * Calls `start` after the earlier writes of the claimed keys. A write must call `inOrder` before its first `await`,
   * so that writes keep the order of their calls.
   */
  readonly inOrder: <A>(space: Space, claim: RowClaim, start: Start<A>) => Promise<A>
}
