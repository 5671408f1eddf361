/**
 * Checks, without writing, that the rows would fit the indexes in another schema version. An upgrade or downgrade runs
 * this check first, because it would otherwise fail halfway at a row that does not fit.
 */

import { mapKey } from "@reefkv/wire"
import { unpackKey } from "../../format/key.ts"
import type { Row } from "../../format/layout.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { entriesOf, type Index } from "../definitions/indexEntries.ts"
import { findRow } from "../rows/RowStore.ts"
import { takenError } from "../rows/uniqueEntries.ts"
import { declaredNameOf } from "../shapes/twinIndex.ts"
import { forEachRow } from "./forEachRow.ts"
import { hashOf, RepeatedHashes } from "./RepeatedHashes.ts"
import type { ShapeWork } from "./ShapeWork.ts"

/** Returns the value that a row would have in the other version. */
export type FormOf = (packed: Uint8Array, row: Row) => Promise<unknown>

export class IndexDryRun {
  private readonly work: ShapeWork
  private readonly definition: AnyCollection
  private readonly formOf: FormOf
  private readonly hashes = new RepeatedHashes()

  constructor(work: ShapeWork, definition: AnyCollection, formOf: FormOf) {
    this.work = work
    this.definition = definition
    this.formOf = formOf
  }

  /** Throws `invalid-value` if the value cannot be indexed. Notes its unique values for `refuseDuplicates`. */
  check(index: Index, packed: Uint8Array, value: unknown): void {
    const { keyTypes, name: collection } = this.definition
    const entries = entriesOf(collection, index, value, packed, () => unpackKey(packed, keyTypes))
    if (index.isUnique) for (const entry of entries) this.hashes.add(entry)
  }

  /** Calls `check` for each row. */
  checkAll(indexes: ReadonlyArray<Index>): Promise<void> {
    return forEachRow(this.work.store, this.definition.name, this.work.signal, async (_, packed, row) => {
      const value = await this.formOf(packed, row)
      for (const index of indexes) this.check(index, packed, value)
    })
  }

  /** Throws `taken` if two rows have the same unique value. All rows must have been checked. */
  async refuseDuplicates(indexes: ReadonlyArray<Index>): Promise<void> {
    const unique = indexes.filter(({ isUnique }) => isUnique)
    for (;;) {
      const { isLast, repeated } = this.hashes.endPass()
      if (repeated.size > 0) await this.compare(unique, repeated)
      if (isLast) return
      await this.checkAll(unique)
    }
  }

  /** Compares the values that have one of the hashes. */
  private compare(indexes: ReadonlyArray<Index>, hashes: ReadonlySet<number>): Promise<void> {
    const { keyTypes, name: collection } = this.definition
    const holders = new Map<string, Uint8Array>()
    return forEachRow(this.work.store, collection, this.work.signal, async (txn, packed, row) => {
      const value = await this.formOf(packed, row)
      for (const index of indexes) {
        const suspects = entriesOf(collection, index, value, packed).filter((entry) => hashes.has(hashOf(entry)))
        for (const id of suspects.map(mapKey)) {
          const holder = holders.get(id)
          holders.set(id, new Uint8Array(packed))
          if (holder === undefined || Buffer.compare(holder, packed) === 0) continue
          // Read the other row again, because its value may have changed since it was checked.
          const other = await findRow(txn, collection, holder)
          const now = other && (await this.formOf(holder, other))
          if (entriesOf(collection, index, now, holder).map(mapKey).includes(id)) {
            throw takenError({ collection, keyTypes }, declaredNameOf(index.field), packed, holder)
          }
        }
      }
    })
  }
}
