/**
 * Adds gap rows to a search. A gap row does not store an indexed value, but gets the value from a default when the row
 * is read. See format/gaps.ts.
 */

import type { KvSnapshot } from "@reefkv/client"
import { mapKey } from "@reefkv/wire"
import { entryStart } from "../../format/indexEntries.ts"
import { optionsOfIndex } from "../../format/indexPaths.ts"
import { gapsOf, indexOf, join, type Range, rowsOf, tuplesWith } from "../../format/layout.ts"
import { orElse } from "../../schemas/values/compare.ts"
import { PageSize } from "../../store/PageSize.ts"
import { rowIn } from "../../store/storedRows.ts"
import { fieldsOf } from "../definitions/indexEntries.ts"
import { LowestSortKeys, type SortedHit } from "../keys/LowestSortKeys.ts"
import { valueWithTimes } from "../rows/readValue.ts"
import { valuesFrom } from "../shapes/indexDefaults.ts"
import type { ReadyIndex } from "../shapes/ReadyIndexes.ts"
import type { Shapes } from "../shapes/shapes.ts"
import type { FieldDefault } from "../shapes/Target.ts"
import type { Search } from "./Search.ts"

/** If a field has this many gap rows or more, a search scans all rows instead of using the index. */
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

  /** Returns a fresh copy for one pass through the index, because `merged` consumes the gap rows. */
  unmerged(): Gaps {
    return this.rows.size === 0 ? this : new Gaps(this.rows, [...this.hits], this.reverse)
  }

  has({ packed }: SortedHit): boolean {
    return this.rows.size > 0 && this.rows.has(mapKey(packed))
  }

  /**
   * Merges the gap rows into the next page of index entries. Each gap row is placed at the sort key of the value that a
   * read returns for it.
   */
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

/** Returns whether the default can move a row into or out of the search's range. */
const mayMatch = ({ all, definition, isByValue, name }: Search, { constants, field, kind }: FieldDefault): boolean => {
  if (fieldsOf(name)[0] !== field) return true
  if (optionsOfIndex(name).nulls && overlap(all, tuplesWith(entryStart(definition.name, name, [null])))) return true
  // A generated default that is not stored differs at each read, so a search by value cannot find the row by that
  // default.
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
      shapes.warnings.reportUnlisted(definition, own)
      return undefined
    }
    const gaps = await reader.scan({ ...tuplesWith(gapsOf(definition.name, storedField)), limit: gapsMax }).toArray()
    if (gaps.length > 0) shapes.onGaps(definition)
    if (gaps.length === gapsMax) return undefined
    for (const [, packed] of gaps) listed.set(mapKey(packed), packed)
  }
  return listed
}

/**
 * Reads the gap rows of a search, and computes their sort keys. `search` must use the index name of the definition, and
 * not the stored name. Returns undefined if the search must read all rows.
 */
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
  for (const left = [...listed.values()]; left.length > 0;) {
    const keys = left.splice(0, size.rows).map((packed) => join(rows, packed))
    const values = await reader.getMany(keys)
    size.cut(values, (bytes) => bytes?.length ?? 0)
    for (const [i, key] of keys.entries()) {
      const packed = key.subarray(rows.length)
      const row = await rowIn(key, values[i], reader)
      const sortKey = row && lowest.of(await valueWithTimes(definition, row, key, shapes), packed)
      if (sortKey !== undefined) hits.push({ packed, sortKey: join(storedHead, sortKey.subarray(head.length)) })
    }
  }
  return new Gaps(listed, hits, reverse)
}
