/** The functions that a write passes to its `TableWriter`. */
import type { StoreTransaction } from "@reefkv/client"
import type { RowStore } from "../rows/RowStore.ts"
import type { Shape } from "../shapes/shapes.ts"

/** The part of a write that runs in its transaction. It runs again after a conflict. */
export type Body<A> = (txn: StoreTransaction, shape: Shape) => Promise<A>

/** The body of an update. It writes to `store`, which in a group commit is a buffer in front of `txn`. */
export type UpdateBody<A> = (txn: StoreTransaction, shape: Shape, store: RowStore) => Promise<A>

/**
 * Runs one body of a long write in a transaction of its own, or in the program's open transaction. With `isIsolated`, a
 * transaction of its own has the isolation of the program's transactions.
 */
export type Step = <A>(body: Body<A>, isIsolated?: boolean) => Promise<A>
