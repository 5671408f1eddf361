/** Computes the index entries that rows would have if they were stored as the definition reads them. */
import type { StoreTransaction } from "@reefkv/client"
import { equalBytes, mapKey, partOfBytes } from "@reefkv/wire"
import { CollectionError } from "../../errors/errors.ts"
import { unpackKey } from "../../format/key.ts"
import { join, type Range, type Row, rowsOf, tuplesWith } from "../../format/layout.ts"
import { PageSize } from "../../store/PageSize.ts"
import { hasExpired, viewPage } from "../../store/storedRows.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { type Entries, entriesNotIn, entriesOf, type Index } from "../definitions/indexEntries.ts"
import type { Target } from "../shapes/Target.ts"
import { valueToStore } from "./readValue.ts"
import { takenError } from "./uniqueEntries.ts"
import { writeRow } from "./writeRow.ts"

const pageRowsMax = 512

export class RowsAsRead {
  readonly prefix: Uint8Array
  private readonly definition: AnyCollection
  private readonly target: Target
  private readonly txn: StoreTransaction
  /** The values of this call's earlier corrections. They can be buffered, so that the scan does not see them. */
  private readonly claimed = new Map<string, Uint8Array>()

  constructor(definition: AnyCollection, target: Target, txn: StoreTransaction) {
    this.prefix = rowsOf(target.collection)
    this.definition = definition
    this.target = target
    this.txn = txn
  }

  async entries(index: Index, packed: Uint8Array, row: Row): Promise<Entries> {
    const { collection, keyTypes } = this.target
    const value = await valueToStore(this.definition, row, join(this.prefix, packed))
    return entriesOf(collection, index, value, packed, () => unpackKey(packed, keyTypes))
  }

  /** Returns undefined if the row's migration fails, or its value does not fit the index. */
  entriesIfFit(index: Index, packed: Uint8Array, row: Row): Promise<Entries | undefined> {
    return this.entries(index, packed, row).catch((error: unknown) => {
      if (error instanceof CollectionError) return undefined
      throw error
    })
  }

  /**
   * Returns whether a write corrects its row: another row has one of the values that are `gone`, or `gone` is undefined
   * because the row did not fit. Throws `taken` if another row has one of the `fresh` values.
   */
  async isCorrection(index: Index, packed: Uint8Array, gone: Entries | undefined, fresh: Entries): Promise<boolean> {
    if (gone?.length === 0) return false
    const { claimed, prefix, target, txn } = this
    const overlap = (a: Entries, b: Entries) => entriesNotIn(a, b).length < a.length
    const size = new PageSize(pageRowsMax)
    let isFaulty = gone === undefined
    for (let rest: Range | undefined = tuplesWith(prefix); rest !== undefined;) {
      const page = await viewPage(txn, rest, size)
      for (const [key, row] of page.rows) {
        const other = partOfBytes(key, prefix.length)
        const entries = equalBytes(other, packed) ? [] : ((await this.entriesIfFit(index, other, row)) ?? [])
        if (!(await hasExpired(key, row, txn))) {
          if (overlap(fresh, entries)) throw takenError(target, index.field, packed, other)
          isFaulty ||= overlap(gone ?? [], entries)
        }
        // Delete an expired row that has the value, because a transaction that has seen it alive could renew it.
        else if (overlap(fresh, entries)) await writeRow(txn, target, { packed: other, previous: row, next: undefined })
      }
      txn.allowTimeFor(page.rows.length, 0)
      rest = page.rest
    }
    for (const entry of isFaulty ? fresh : []) {
      const holder = claimed.get(mapKey(entry))
      if (holder !== undefined) throw takenError(target, index.field, packed, holder)
      claimed.set(mapKey(entry), packed)
    }
    return isFaulty
  }
}
