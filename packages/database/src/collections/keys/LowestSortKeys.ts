/**
 * Removes duplicate rows from a search of an index on an array, where a row has one sort key per element. The search
 * returns each row once, at the row's lowest sort key within the searched range. That position depends only on the row
 * and the range, so all pages of a list agree on it, in both directions.
 */

import { mapKey } from "@reefkv/wire"
import { type Index, sortKeysOf } from "../../format/indexEntries.ts"
import type { Range, Row } from "../../format/layout.ts"
import { decodeValue } from "../../format/values.ts"

/** The most rows whose lowest sort key a search remembers, so that it need not read them again. */
const rememberedMax = 8_192

const nowhere = new Uint8Array()

export const isIn = ({ end, start }: Range, sortKey: Uint8Array): boolean =>
  Buffer.compare(sortKey, start) >= 0 && Buffer.compare(sortKey, end) < 0

/** A sort key in the index, and the key of its row. */
export interface SortedHit {
  readonly sortKey: Uint8Array
  readonly packed: Uint8Array
}

export class LowestSortKeys {
  private readonly collection: string
  private readonly index: Omit<Index, "isUnique">
  private readonly range: Range
  private readonly known = new Map<string, Uint8Array>()

  constructor(collection: string, index: Omit<Index, "isUnique">, range: Range) {
    this.collection = collection
    this.index = index
    this.range = range
  }

  /**
   * Returns the sort key at which the search finds the row with this value and key, or undefined if the row is not in
   * the range.
   */
  of(value: unknown, packed: Uint8Array): Uint8Array | undefined {
    return sortKeysOf(this.collection, this.index, value, packed).find((sortKey) => isIn(this.range, sortKey))
  }

  /** True if the row was read already, and is found at another sort key. */
  isKnownElsewhere({ packed, sortKey }: SortedHit): boolean {
    const known = this.known.size === 0 ? undefined : this.known.get(mapKey(packed))
    return known !== undefined && Buffer.compare(known, sortKey) !== 0
  }

  /**
   * Returns whether the hit is the row's lowest sort key in the range. Also returns false for a stale entry that a
   * deleted row with the same key has left behind; see pathsInShape.ts.
   */
  isLowest(hit: SortedHit, { encoded }: Row): boolean {
    if (this.known.size >= rememberedMax) this.known.clear()
    const id = mapKey(hit.packed)
    if (!this.known.has(id)) this.known.set(id, this.of(decodeValue(encoded), hit.packed) ?? nowhere)
    return !this.isKnownElsewhere(hit)
  }
}
