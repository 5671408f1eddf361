/**
 * In an index on an array a row has a sort key for each element. A search finds the row once, at the lowest of its sort keys in the range
 * of the search. That depends on the row and the range alone, so all pages of a list agree on it, in both directions.
 */
import { decodeValue, type Index, type Range, type Row, sortKeysOf } from "@reefkv/format/internal"
import { mapKey } from "@reefkv/wire"

/** A search remembers the lowest sort key of so many rows, to read each of them once. */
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

  /** The sort key at which the search finds a row with this value and key, if it does. */
  of(value: unknown, packed: Uint8Array): Uint8Array | undefined {
    return sortKeysOf(this.collection, this.index, value, packed).find((sortKey) => isIn(this.range, sortKey))
  }

  /** True if the row was read already, and is found at another sort key. */
  isKnownElsewhere({ packed, sortKey }: SortedHit): boolean {
    const known = this.known.size === 0 ? undefined : this.known.get(mapKey(packed))
    return known !== undefined && Buffer.compare(known, sortKey) !== 0
  }

  /** False also for an entry that a deleted row with the same key has left; see pathsInShape.ts. */
  isLowest(hit: SortedHit, { encoded }: Row): boolean {
    if (this.known.size >= rememberedMax) this.known.clear()
    const id = mapKey(hit.packed)
    if (!this.known.has(id)) this.known.set(id, this.of(decodeValue(encoded), hit.packed) ?? nowhere)
    return !this.isKnownElsewhere(hit)
  }
}
