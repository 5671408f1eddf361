/** The helper functions that all writing methods of a table share. tables/TableWriter.ts implements them. */
import type { Claim, StoreTransaction } from "@reefkv/client"
import type { CollectionErrorDetails } from "../../errors/errors.ts"
import type { PackedRow } from "../rows/PackedRows.ts"
import type { ReadAccess } from "../rows/ReadAccess.ts"
import type { RowStore } from "../rows/writeRow.ts"
import type { AnyCollection, Shape } from "../shapes/shapes.ts"

/** The part of a write that runs in its transaction. It runs again after a conflict. */
export type Body<A> = (txn: StoreTransaction, shape: Shape, store?: RowStore) => Promise<A>

/** A "put" keeps what the schema does not know of the stored row, and a "replace" does not. */
export type Mode = "put" | "replace" | "insert"

export interface RowWriter {
  /** The last serial id that this table has generated. */
  lastId?: number
  readonly access: ReadAccess
  readonly definition: AnyCollection
  /** The byte prefix of the collection's row keys. */
  readonly rows: Uint8Array
  /** True if each write has its own transaction, and false in a transaction of the program. */
  readonly isOwn: boolean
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
  /** Runs `body` after the earlier writes of the claimed keys. */
  readonly write: <A>(claim: Claim, body: Body<A>) => Promise<A>
  /**
   * Works like `write`, but the write may join a group commit. In that case `body` receives a `store`, and must write
   * to that store instead of the transaction.
   */
  readonly update: <A>(packed: Uint8Array, body: Body<A>) => Promise<A>
  /** Works like `write`, but takes its queue position while an asynchronous schema is still validating the values. */
  readonly writeChecked: <A>(claim: Claim, checking: Promise<Body<A>>) => Promise<A>
  /**
   * Writes one row, which must already be in the written schema version; see inWrittenForm.ts. The mode "absent" means
   * that the transaction already knows that the key has no row.
   */
  readonly putRow: (
    txn: RowStore,
    shape: Shape,
    mode: Mode | "absent",
    row: PackedRow,
    ttlMs: number | undefined
  ) => Promise<void>
}
