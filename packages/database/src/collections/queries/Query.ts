/**
 * The query interface that `list`, `find`, `by`, `listBy` and `byAny` share. listOf.ts builds a list from a query, and
 * changeList.ts builds the writes of that list.
 */
import type { KvSnapshot } from "@reefkv/client"
import type { KeyPart } from "../../format/key.ts"
import type { Range, Row } from "../../format/layout.ts"
import type { Scope } from "../keys/cursors.ts"
import type { Search } from "./Search.ts"

/** A found row, possibly without its value. */
export interface Keyed {
  /** The row's stored key. */
  readonly key: Uint8Array
  readonly row?: Row | undefined
  /** The position that a cursor holds, if that differs from the row's key. */
  readonly sortKey?: Uint8Array | undefined
  /**
   * The values of the sort terms. Rows of a list with `sort` carry these values instead of an encoded sort key, because
   * only the last row needs to be encoded as a cursor.
   */
  readonly sortValues?: ReadonlyArray<KeyPart | null>
}

/** A found row with its value. Write the properties in the order of `Keyed`, so that scans meet few hidden classes. */
export interface Listed extends Keyed {
  readonly row: Row
}

export type Pages<Item> = AsyncIterable<ReadonlyArray<Item>>

/**
 * Reads the rows of a query in one view. The caller must protect the view's MVCC versions from garbage collection. Each
 * `limit` is the most rows that are needed, and can be infinite.
 */
export interface RowFinder {
  rows(limit: number): Pages<Listed>
  /**
   * `keys` and `count` do not read row values. They return undefined if an exact answer requires reading the rows. Only a
   * count relies on the entries of an index on a path, in which release 0.2 can have left entries without a row.
   */
  keys(limit: number, isForCount?: boolean): Promise<Pages<Keyed> | undefined>
  count(limit: number): Promise<number | undefined>
  /** Returns the `total` of a page. Implemented by finders that apply `where` and `offset` themselves. */
  total?(): Promise<number>
  /**
   * Yields each matching row once, for a sum or a grouping. Returns undefined if the list's rows depend on their order,
   * as with a limit.
   */
  allRows?(wantsOrder: boolean): Pages<Listed> | undefined
  /**
   * Skips as many of the first `count` rows as is possible without reading values. Returns the number of skipped rows,
   * and a finder for the rest.
   */
  skip(count: number): Promise<{ readonly skipped: number; readonly rest: RowFinder } | undefined>
}

const unknown = async (): Promise<undefined> => undefined

/** The other methods of a finder that can answer only by reading its rows. */
export const byRowsOnly: Pick<RowFinder, "count" | "keys" | "skip"> = { keys: unknown, count: unknown, skip: unknown }

/** Returns a finder with other `rows`. It leaves out the optional methods, whose answers would bypass those rows. */
export const withRows = (finder: RowFinder, rows: RowFinder["rows"]): RowFinder => ({
  rows,
  keys: (limit) => finder.keys(limit),
  count: (limit) => finder.count(limit),
  skip: (count) => finder.skip(count)
})

/** The finder of a list that supports `update`, `patch` and `delete`. */
export interface Finder extends RowFinder {
  /** Whether a row with this value belongs to the query. */
  has(listed: Listed): boolean | Promise<boolean>
}

export interface RowQuery {
  /** A cursor is valid for the queries with the same scope; see cursors.ts. */
  readonly scope: Scope
  /** The sort key of the cursor. */
  readonly after: Uint8Array | undefined
  /** True if the program has passed a `sort`. Only used if the finder has `allRows`. */
  readonly hasSort?: boolean
  /** Encodes the sort key for a cursor. Implemented by queries whose rows carry sort values. */
  sortKeyOf?(keyed: Keyed): Uint8Array
  /**
   * Opens a finder for the rows after the sort key `after`. `hasTotal` is true if the caller will also ask for the
   * total.
   */
  open(view: KvSnapshot, after: Uint8Array | undefined, hasTotal?: boolean): RowFinder | Promise<RowFinder>
}

/** The rows that an `update`, `patch` or `delete` of a list selects from, before `where`, `offset` and `limit`. */
export interface WriteQuery {
  /** The stored keys of all rows that the query can find are in this range. */
  readonly rowRange: Range
  /** Compares the bounds with the stored values; see checkBounds.ts. */
  checkBounds(view: KvSnapshot): Promise<void>
  open(view: KvSnapshot): Finder | Promise<Finder>
}

/** The query of `list`, `by`, `listBy` or `byAny`. */
export interface Query extends RowQuery {
  /** The stored keys of all rows that the query can find are in this range. */
  readonly rowRange: Range
  readonly searches: ReadonlyArray<Search>
  open(view: KvSnapshot, after: Uint8Array | undefined): Finder | Promise<Finder>
}
