/** How a table writes: in new transactions of the database, or in the open transaction of the program. */
import type { Claim, Space, Start, StoreTransaction, WriteQueue } from "@reefkv/client"
import type { Range } from "../../format/layout.ts"
import type { DirectReads, TransactionReads } from "../rows/ReadAccess.ts"

/** The claim of a write that creates rows in the range, and changes no existing rows. */
export interface NewRows extends Range {
  /** The packed keys of the new rows. Each run of the write's transaction sets them before its commit. */
  created: Iterable<Uint8Array>
}

/** The rows that a write claims in the write queue. `onlyDeletes` means that the write cannot add a row to a list. */
export type RowClaim = Claim | NewRows | (Range & { readonly onlyDeletes: true })

export type WriteAccess = DirectAccess | TransactionAccess

export interface DirectAccess extends DirectReads, Writes {
  /** The database's write queue. */
  readonly writes: WriteQueue
  /** Starts a write that enters the queue only after an `await`, unless a transaction's function awaits it. */
  readonly asWrite: <A>(start: () => Promise<A>) => Promise<A>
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
