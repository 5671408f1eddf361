/**
 * Checks, without writing, that the rows would fit the indexes in another schema version. An upgrade or downgrade runs
 * this check first, because it would otherwise fail halfway at a row that does not fit.
 */
import type { KvTransaction } from "@reefkv/client/facade"
import { type Row, unpackKey } from "@reefkv/format"
import { mapKey } from "@reefkv/wire"
import { entriesOf, type Index } from "../definitions/indexEntries.ts"
import { findRow, takenError } from "../rows/writeRow.ts"
import type { AnyCollection } from "../shapes/fitShape.ts"
import { declaredNameOf } from "../shapes/twinIndex.ts"

/**
 * The most unique values that a dry run remembers. Duplicates of further values are found only when the rows are
 * written.
 */
const triedValuesMax = 250_000

export class IndexDryRun {
  private readonly definition: AnyCollection
  private readonly formOf: (packed: Uint8Array, row: Row) => Promise<unknown>
  private readonly holders = new Map<string, Uint8Array>()

  /** `formOf` returns the value that a row would have in the other version. */
  constructor(definition: AnyCollection, formOf: (packed: Uint8Array, row: Row) => Promise<unknown>) {
    this.definition = definition
    this.formOf = formOf
  }

  /**
   * Throws `invalid-value` if the value cannot be indexed, and `taken` if an earlier row has one of the same unique
   * values.
   */
  async check(txn: KvTransaction, index: Index, packed: Uint8Array, value: unknown): Promise<void> {
    const { holders } = this
    const { keyTypes, name: collection } = this.definition
    const entries = entriesOf(collection, index, value, packed, () => unpackKey(packed, keyTypes))
    for (const id of index.isUnique ? entries.map(mapKey) : []) {
      const holder = holders.get(id)
      if (holder === undefined && holders.size < triedValuesMax) holders.set(id, packed)
      if (holder === undefined || Buffer.compare(holder, packed) === 0) continue
      // Read the other row again, because its value may have changed since it was checked.
      const other = await findRow(txn, collection, holder)
      const now = other?.isExpired === false && (await this.formOf(holder, other))
      if (entriesOf(collection, index, now, holder).map(mapKey).includes(id)) {
        throw takenError({ collection, keyTypes }, declaredNameOf(index.field), packed, holder)
      }
      holders.set(id, packed)
    }
  }
}
