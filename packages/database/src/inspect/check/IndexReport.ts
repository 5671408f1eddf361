/** The result of comparing the indexes of a collection with its rows. */
import type { KeyPart } from "../../format/key.ts"

/** A difference between a row and an index. */
export interface IndexFault {
  /**
   * The kind of fault:
   *
   * - `missing`: searches do not find the row.
   * - `stale`: an index entry matches no value of any row.
   * - `duplicate`: another row has the same value in a unique index.
   * - `missing-expiry`: the row would never be deleted after its TTL.
   * - `generated`: a read of the row fails, because a default or a migration would give it a random value.
   * - `invalid`: the row cannot be read, its value cannot be indexed, its migrations leave a required field missing
   *   or with the wrong basic type, or the schema would change one of its stored fields.
   */
  readonly type: "missing" | "stale" | "duplicate" | "missing-expiry" | "generated" | "invalid"
  /** The key of the row. */
  readonly key: ReadonlyArray<KeyPart>
  /** The name of the index or field, if the fault concerns one. */
  readonly field?: string | undefined
  /**
   * Whether the fault was repaired. Duplicate and invalid rows are never repaired, because only you know their right
   * values.
   */
  readonly isRepaired: boolean
}

/** What `db.checkIndexes` has found. The collection is in order if `faults` equals `repaired`. */
export interface IndexReport {
  readonly collection: string
  /** How many rows were checked. */
  readonly rows: number
  /** How many index entries were checked. */
  readonly entries: number
  /** How many faults were found. */
  readonly faults: number
  /** How many of the faults were repaired. */
  readonly repaired: number
  /** Up to 100 of the faults, with the unrepaired faults first. */
  readonly examples: ReadonlyArray<IndexFault>
  /**
   * The rows that lack a required field or have a value of the wrong basic type, with up to 100 of their keys. They need a
   * default or a migration, unless they lack only nullable fields, and do not count as faults. Absent if there are none.
   */
  readonly missingFields?: { readonly count: number; readonly keys: ReadonlyArray<ReadonlyArray<KeyPart>> }
}
