/** The helper functions that all writing methods of a table share. tables/TableWriter.ts implements them. */
import type { Claim, StoreTransaction } from "@reefkv/client"
import type { CollectionErrorDetails } from "../../errors/errors.ts"
import type { DirectReads, TransactionReads } from "../rows/ReadAccess.ts"
import type { RowStore } from "../rows/writeRow.ts"
import type { AnyCollection, Shape } from "../shapes/shapes.ts"
import type { RowClaim } from "./WriteAccess.ts"

/** The part of a write that runs in its transaction. It runs again after a conflict. */
export type Body<A> = (txn: StoreTransaction, shape: Shape, store?: RowStore) => Promise<A>

/**
 * Calls `work` after the earlier writes of the claimed rows, and before the later writes. Each `step` runs in a
 * transaction of its own, or in the program's open transaction.
 */
export type InSteps = <A>(claim: RowClaim, work: (step: Step) => Promise<A>) => Promise<A>
/** With `isIsolated`, a transaction of its own has the isolation of the program's transactions. */
export type Step = <B>(body: Body<B>, isIsolated?: boolean) => Promise<B>

/** A "put" keeps what the schema does not know of the stored row, and a "replace" does not. */
export type Mode = "put" | "replace" | "insert"

/** Turns the values of one table into bytes. Code that takes only this part cannot start a write. */
export interface RowEncoder {
  readonly access: DirectReads | TransactionReads
  readonly definition: AnyCollection
  /** The byte prefix of the collection's row keys. */
  readonly rows: Uint8Array
  /** Encodes an output of the schema. Throws CollectionError. */
  readonly encode: (value: unknown, details: CollectionErrorDetails) => Uint8Array
  /**
   * Runs code that calls the schema outside a `Body`. In a transaction, calls that the schema makes count as a part of
   * the write.
   */
  readonly withSchema: <A>(work: () => A) => A
  /**
   * Applies the timeout of a write to an asynchronous schema that runs outside a `Body`. The timeout grows with the
   * `count` of rows.
   */
  readonly wait: <A>(checking: Promise<A>, count?: number) => Promise<A>
}

/** Also orders the writes of the table, and gives each one its transaction. */
export interface RowWriter extends RowEncoder {
  /** True if each write has its own transaction, and false in a transaction of the program. */
  readonly isOwn: boolean
  /** Runs `body` after the earlier writes of the claimed keys. */
  readonly write: <A>(claim: Claim, body: Body<A>) => Promise<A>
  /**
   * Works like `write`, but the write may join a group commit. In that case `body` receives a `store`, and must write
   * to that store instead of the transaction.
   */
  readonly update: <A>(packed: Uint8Array, body: Body<A>) => Promise<A>
  /** Works like `write`, but takes its queue position while an asynchronous schema is still validating the values. */
  readonly writeChecked: <A>(claim: Claim, checking: Promise<Body<A>>) => Promise<A>
}
