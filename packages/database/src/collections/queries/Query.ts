/** What `list`, `find`, `by`, `listBy` and `byAny` have in common. listOf.ts makes a list of it, and changeList.ts the writes of that list. */
import type { KvSnapshot } from "@reefkv/client/facade"
import type { KeyPart, Range, Row } from "@reefkv/format"
import type { Scope } from "../keys/cursors.ts"
import type { Search } from "./Search.ts"

/** `key` is the stored one. `sortKey` is what a cursor holds, if that is not the row's own key. */
export type Keyed = readonly [
  key: Uint8Array,
  row?: Row | undefined,
  sortKey?: Uint8Array | undefined,
  sortValues?: SortValues
]
export type Listed = readonly [key: Uint8Array, row: Row, sortKey?: Uint8Array | undefined, sortValues?: SortValues]
/** The rows of a list with `sort` have these in place of a sort key, which only the last row needs. */
type SortValues = ReadonlyArray<KeyPart | null>

export type Pages<Item> = AsyncIterable<ReadonlyArray<Item>>

/** The rows of a query in one view, whose versions the caller holds. A limit is the most rows that are needed, and can be infinite. */
export interface RowFinder {
  rows(limit: number): Pages<Listed>
  /** This and `count` read no values. They return undefined if only the rows can give the exact answer. */
  keys(limit: number): Promise<Pages<Keyed> | undefined>
  count(limit: number): Promise<number | undefined>
  /** A finder that applies `where` and `offset` itself counts the `total` of a page too. */
  total?(): Promise<number>
  /** Each row once, for a total. Undefined if the order decides which rows the list has. */
  allRows?(wantsOrder: boolean): Pages<Listed> | undefined
  /** Passes as many of the first `count` rows as it can without reading values. */
  skip(count: number): Promise<{ readonly skipped: number; readonly rest: RowFinder } | undefined>
}

/** The finder of a list that can write. */
export interface Finder extends RowFinder {
  /** Whether a row with this value belongs to the query. */
  has(listed: Listed): boolean | Promise<boolean>
}

export interface RowQuery {
  /** A cursor is valid for the queries with the same scope; see cursors.ts. */
  readonly scope: Scope
  /** The sort key of the cursor. */
  readonly after: Uint8Array | undefined
  /** For a finder with `allRows`: the program has given a `sort`. */
  readonly hasSort?: boolean
  /** For rows that have sort values. */
  sortKeyOf?(keyed: Keyed): Uint8Array
  /** `hasTotal`: the caller will also ask for the total. */
  open(view: KvSnapshot, after: Uint8Array | undefined, hasTotal?: boolean): RowFinder | Promise<RowFinder>
}

/** The query of a list that can write. */
export interface Query extends RowQuery {
  /** The stored keys of all rows that the query can find are in this range. */
  readonly rowRange: Range
  readonly searches: ReadonlyArray<Search>
  open(view: KvSnapshot, after: Uint8Array | undefined): Finder | Promise<Finder>
}
