/** The steps that the writing calls of a table share. makeTable.ts makes them. */
import type { KvTransaction } from "@reefkv/client/facade"
import type { Claim } from "@reefkv/client/internal"
import type { CollectionErrorDetails } from "../../common/errors.ts"
import type { PackedRow } from "../rows/PackedRows.ts"
import type { ReadAccess } from "../rows/ReadAccess.ts"
import type { RowStore } from "../rows/writeRow.ts"
import type { AnyCollection, Shape } from "../shapes/shapes.ts"

/** The part of a write that runs in its transaction. It runs again after a conflict. */
export type Body<A> = (txn: KvTransaction, shape: Shape, store?: RowStore) => Promise<A>

export type Mode = "put" | "insert"

export interface RowWriter {
  readonly access: ReadAccess
  readonly definition: AnyCollection
  /** What the stored keys of the rows begin with. */
  readonly rows: Uint8Array
  /** Encodes an output of the schema. Throws CollectionError. */
  readonly encode: (value: unknown, details: CollectionErrorDetails) => Uint8Array
  /** Runs a schema outside of a `Body`. */
  readonly withSchema: <A>(work: () => A) => A
  /** Gives an asynchronous schema its time limit outside of a `Body`. The limit grows with the `count` of rows. */
  readonly wait: <A>(checking: Promise<A>, count?: number) => Promise<A>
  /** Runs `body` after the earlier writes of the claimed keys. */
  readonly write: <A>(claim: Claim, body: Body<A>) => Promise<A>
  /** Works like `write`, but may share a commit. Then `body` gets a `store`, which must take its writes. */
  readonly update: <A>(packed: Uint8Array, body: Body<A>) => Promise<A>
  /** Works like `write`, while an asynchronous schema is still checking the values. */
  readonly writeChecked: <A>(claim: Claim, checking: Promise<Body<A>>) => Promise<A>
  /** `row` is in the written form; see inWrittenForm.ts. With "absent", the transaction knows that the key has no row. */
  readonly putRow: (
    txn: RowStore,
    shape: Shape,
    mode: Mode | "absent",
    row: PackedRow,
    ttlMs: number | undefined
  ) => Promise<void>
}
