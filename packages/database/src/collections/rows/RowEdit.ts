/** Collects the keys that the write of one row changes. Nothing reaches the transaction before `writeTo`. */

import { CollectionError, tooLong } from "../../errors/errors.ts"
import { lacksField } from "../../format/gaps.ts"
import { agreeInIndex } from "../../format/indexEntries.ts"
import { unpackKey } from "../../format/key.ts"
import { encodeRow, expiryKey, keyBytesMax, type Row, rowKeyOf } from "../../format/layout.ts"
import { decodeValue } from "../../format/values.ts"
import { checkSize } from "../../schemas/validation/validated.ts"
import { type Entries, entriesNotIn, entriesOf } from "../definitions/indexEntries.ts"
import type { Target } from "../shapes/Target.ts"
import type { RowStore } from "./RowStore.ts"
import { gapKeyOf } from "./writeGaps.ts"

const none: Entries = []

/** The row that a write replaces. */
export interface Previous extends Row {
  /** True if the transaction has read all of the row's unique entries, and each points to the row. */
  readonly ownsUniqueEntries?: boolean
}

/** The replacement of one row by another. */
export interface RowWrite {
  /** The encoded key of the row. */
  readonly packed: Uint8Array
  /** The stored row, or undefined if there is none. A caller need not read it unless `needsPrevious` is true. */
  readonly previous: Previous | undefined
  /** The new row, or undefined to delete the row. */
  readonly next: Row | undefined
  /** The value of `previous`, if the caller has already decoded it. */
  readonly decodedPrevious?: unknown
  /** The value in which references are checked, if `next` is stored in an older form that may name other parents. */
  readonly migratedNext?: unknown
  /** Leaves the row's gap entries unchanged. Set it only if `next` has the same value as `previous`. */
  readonly keepsGaps?: boolean
}

export class RowEdit {
  /** The index entries and gap entries to delete. */
  readonly removed: Array<Uint8Array> = []
  /** The index entries and gap entries to put. */
  readonly added: Array<Uint8Array> = []
  /** The decoded values of both rows. Undefined for a missing row, and if the collection needs no entries. */
  readonly previousValue: unknown
  readonly nextValue: unknown
  private readonly target: Target
  private readonly write: RowWrite
  private readonly nextExpiry: Uint8Array | undefined

  constructor(target: Target, write: RowWrite) {
    const { decodedPrevious, keepsGaps, next, packed, previous } = write
    this.target = target
    this.write = write
    this.nextExpiry = this.expiryEntryOf(next)
    if (this.nextExpiry !== undefined && this.nextExpiry.length > keyBytesMax) {
      const problem = tooLong("with a ttl the key", this.nextExpiry.length, keyBytesMax)
      throw new CollectionError("invalid-key", problem, { collection: target.collection })
    }
    if (target.indexes.length === 0 && (keepsGaps || target.defaulted.length === 0)) return
    // Compute the entries from the decoded row, because its next write will compute them the same way to remove them.
    this.previousValue = previous && (decodedPrevious ?? decodeValue(previous.encoded))
    this.nextValue = next && decodeValue(next.encoded)
    if (keepsGaps) return
    for (const one of target.defaulted)
      if (lacksField(this.previousValue, one.field)) this.removed.push(gapKeyOf(target, one, packed))
  }

  /** Whether the new value lacks an indexed field that has a default; see writeGaps.ts. */
  get mayHaveGaps(): boolean {
    return !this.write.keepsGaps && this.target.defaulted.some(({ field }) => lacksField(this.nextValue, field))
  }

  /**
   * Returns the entries that the row loses and gains in an index, or undefined if the index's fields are unchanged, as
   * in most updates. Throws if the row does not fit an index that gets new entries.
   */
  changesIn(index: Target["indexes"][number], mayLackEntries: boolean): { gone: Entries; fresh: Entries } | undefined {
    const { nextValue, previousValue } = this
    const { collection } = this.target
    const { next, packed, previous } = this.write
    const after = next ? entriesOf(collection, index, nextValue, packed, index.isAddedTo ? this.key : undefined) : none
    if (previous && next && !mayLackEntries && agreeInIndex(index, previousValue, nextValue)) return undefined
    const before = previous ? entriesOf(collection, index, previousValue, packed) : none
    const fresh = index.isAddedTo ? entriesNotIn(after, mayLackEntries ? none : before) : none
    return { gone: entriesNotIn(before, after), fresh }
  }

  /** Returns the stored form of the new row, or undefined for a delete. Throws if it is too large. */
  checkedBytes(): Uint8Array | undefined {
    const { next } = this.write
    if (next === undefined) return undefined
    const bytes = encodeRow(next)
    if (bytes !== next.encoded) checkSize(bytes, { collection: this.target.collection, key: this.key() })
    return bytes
  }

  writeTo(txn: RowStore, bytes: Uint8Array | undefined): void {
    const { next, packed, previous } = this.write
    const oldExpiry = previous?.expiresMs === next?.expiresMs ? undefined : this.expiryEntryOf(previous)
    for (const entry of this.removed) txn.delete(entry)
    if (oldExpiry !== undefined) txn.delete(oldExpiry)
    for (const entry of this.added) txn.put(entry, packed)
    if (this.nextExpiry !== undefined) txn.put(this.nextExpiry, packed)
    const key = rowKeyOf(this.target.collection, packed)
    if (bytes === undefined) txn.delete(key)
    else txn.put(key, bytes)
  }

  /** The row's key, for errors. */
  private readonly key = () => unpackKey(this.write.packed, this.target.keyTypes)

  private expiryEntryOf(row: Row | undefined): Uint8Array | undefined {
    if (row === undefined || row.expiresMs === Number.POSITIVE_INFINITY) return undefined
    return expiryKey(row.expiresMs, this.target.collection, this.write.packed)
  }
}
