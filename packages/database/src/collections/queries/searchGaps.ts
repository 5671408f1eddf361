/** Adds to a search the rows that get an indexed value only when they are read; see gaps.ts in `@reefkv/format`. */

import type { KvSnapshot } from "@reefkv/client/facade"
import {
  entryStart,
  gapsOf,
  indexOf,
  join,
  optionsOfIndex,
  type Range,
  rowsOf,
  tuplesWith
} from "@reefkv/format/internal"
import { mapKey } from "@reefkv/wire"
import { PageSize } from "../../common/PageSize.ts"
import { rowIn } from "../../common/storedRows.ts"
import { orElse } from "../../schemas/compare.ts"
import { fieldsOf } from "../definitions/indexEntries.ts"
import { LowestSortKeys, type SortedHit } from "../keys/LowestSortKeys.ts"
import { valueToStore } from "../rows/readValue.ts"
import { valuesFrom } from "../shapes/indexDefaults.ts"
import type { ReadyIndex, Shapes } from "../shapes/shapes.ts"
import type { FieldDefault } from "../shapes/Target.ts"
import type { Search } from "./Search.ts"

/** With more gaps in a field, a search reads all rows. */
const gapsMax = 8_192
const pageRowsMax = 128

export class Gaps {
  private readonly rows: ReadonlyMap<string, Uint8Array>
  private readonly hits: Array<SortedHit>
  private readonly reverse: boolean
  private readonly order: (a: SortedHit, b: SortedHit) => number

  constructor(rows: ReadonlyMap<string, Uint8Array>, hits: Array<SortedHit>, reverse: boolean) {
    this.rows = rows
    this.reverse = reverse
    this.order = (a, b) => (reverse ? -1 : 1) * Buffer.compare(a.sortKey, b.sortKey)
    this.hits = hits.sort(this.order)
  }

  /** `merged` uses the rows up, so each pass through the index takes a copy. */
  unmerged(): Gaps {
    return this.rows.size === 0 ? this : new Gaps(this.rows, [...this.hits], this.reverse)
  }

  has({ packed }: SortedHit): boolean {
    return this.rows.size > 0 && this.rows.has(mapKey(packed))
  }

  /** The next page of the index, with each listed row at the sort key of its value as it is read. */
  merged(page: ReadonlyArray<SortedHit>, isLast: boolean): ReadonlyArray<SortedHit> {
    if (this.rows.size === 0) return page
    const end = isLast ? undefined : page.at(-1)
    const count = this.hits.findLastIndex((hit) => end === undefined || this.order(hit, end) <= 0) + 1
    return [...page.filter((hit) => !this.has(hit)), ...this.hits.splice(0, count)].sort(this.order)
  }
}

export const noGaps = new Gaps(new Map(), [], false)

const overlap = (a: Range, b: Range): boolean =>
  Buffer.compare(a.start, b.end) < 0 && Buffer.compare(b.start, a.end) < 0

/** Whether the default can put a row into the range of the search, or take one out of it. */
const mayMatch = ({ all, definition, isByValue, name }: Search, { constants, field, kind }: FieldDefault): boolean => {
  if (fieldsOf(name)[0] !== field) return true
  if (optionsOfIndex(name).nulls && overlap(all, tuplesWith(entryStart(definition.name, name, [null])))) return true
  // A generated value that is not stored differs at the next read, so no search can find its row by it.
  if (kind !== "constant") return kind !== "generated" || !isByValue
  return constants
    .flatMap((constant) => valuesFrom(constant, field))
    .some((value) => orElse(() => overlap(all, tuplesWith(entryStart(definition.name, name, [value]))), false))
}

/** The keys of the rows whose defaults can matter to one of the searches. Undefined if the searches must read all rows. */
export const gapRowsFor = async (
  shapes: Shapes,
  reader: KvSnapshot,
  searches: ReadonlyArray<Search>,
  index: ReadyIndex
): Promise<ReadonlyMap<string, Uint8Array> | undefined> => {
  const listed = new Map<string, Uint8Array>()
  for (const { own, storedField, hasUnlisted } of index.defaults) {
    const definition = searches.find((search) => mayMatch(search, own))?.definition
    if (definition === undefined) continue
    if (hasUnlisted) {
      shapes.reportUnlisted(definition, own)
      return undefined
    }
    const gaps = await reader.scan({ ...tuplesWith(gapsOf(definition.name, storedField)), limit: gapsMax }).toArray()
    if (gaps.length > 0) shapes.onGaps(definition)
    if (gaps.length === gapsMax) return undefined
    for (const [, packed] of gaps) listed.set(mapKey(packed), packed)
  }
  return listed
}

/** `search` has the names of the definition. Returns undefined if the search must read all rows. */
export const gapsFor = async (
  shapes: Shapes,
  reader: KvSnapshot,
  search: Search,
  index: ReadyIndex,
  isLiteral: boolean
): Promise<Gaps | undefined> => {
  const { definition, name, reverse } = search
  const { name: collection } = definition
  const listed = await gapRowsFor(shapes, reader, [search], index)
  if (listed === undefined) return undefined
  if (listed.size === 0) return noGaps
  const lowest = new LowestSortKeys(collection, { field: name, isLiteral }, search.all)
  const [rows, head, storedHead] = [rowsOf(collection), indexOf(collection, name), indexOf(collection, index.field)]
  const size = new PageSize(pageRowsMax)
  const hits: Array<SortedHit> = []
  for (const left = [...listed.values()]; left.length > 0; ) {
    const keys = left.splice(0, size.rows).map((packed) => join(rows, packed))
    const values = await reader.getMany(keys)
    size.cut(values, (bytes) => bytes?.length ?? 0)
    for (const [i, key] of keys.entries()) {
      const packed = key.subarray(rows.length)
      const row = await rowIn(key, values[i], reader)
      const sortKey = row && lowest.of(await valueToStore(definition, row, key), packed)
      if (sortKey !== undefined) hits.push({ packed, sortKey: join(storedHead, sortKey.subarray(head.length)) })
    }
  }
  return new Gaps(listed, hits, reverse)
}
