/**
 * In an index on an array a row has a place for each element. A search finds the row once, at the lowest of its places in the range
 * of the search. That depends on the row and the range alone, so all pages of a list agree on it, in both directions.
 */
import { decodeValue, type Index, placesOf, type Range, type Row } from "@reefkv/format/internal"
import { mapKey } from "@reefkv/wire"

/** A search remembers the lowest place of so many rows, to read each of them once. */
const rememberedMax = 8_192

const nowhere = new Uint8Array()

export const isIn = ({ end, start }: Range, place: Uint8Array): boolean =>
  Buffer.compare(place, start) >= 0 && Buffer.compare(place, end) < 0

/** A place in the index, and the key of its row. */
export interface Placed {
  readonly place: Uint8Array
  readonly packed: Uint8Array
}

export class LowestPlaces {
  private readonly collection: string
  private readonly index: Omit<Index, "isUnique">
  private readonly range: Range
  private readonly known = new Map<string, Uint8Array>()

  constructor(collection: string, index: Omit<Index, "isUnique">, range: Range) {
    this.collection = collection
    this.index = index
    this.range = range
  }

  /** The place at which the search finds a row with this value and key, if it does. */
  of(value: unknown, packed: Uint8Array): Uint8Array | undefined {
    return placesOf(this.collection, this.index, value, packed).find((place) => isIn(this.range, place))
  }

  /** True if the row was read already, and is found at another place. */
  isKnownElsewhere({ packed, place }: Placed): boolean {
    const known = this.known.size === 0 ? undefined : this.known.get(mapKey(packed))
    return known !== undefined && Buffer.compare(known, place) !== 0
  }

  /** False also for an entry that a deleted row with the same key has left; see pathsInShape.ts. */
  isLowest(hit: Placed, { encoded }: Row): boolean {
    if (this.known.size >= rememberedMax) this.known.clear()
    const id = mapKey(hit.packed)
    if (!this.known.has(id)) this.known.set(id, this.of(decodeValue(encoded), hit.packed) ?? nowhere)
    return !this.isKnownElsewhere(hit)
  }
}
