/**
 * The query of a list with `sort`. It reads all rows of an unsorted query, and keeps the keys and sort values of the
 * rows that sort first. It then reads those rows again in the same view. A serializable transaction or a live query
 * therefore depends on the whole range.
 */
import type { KvSnapshot } from "@reefkv/client"
import { errorIn } from "../../errors/errors.ts"
import { pageBytesMax } from "../../store/PageSize.ts"
import { smallReadMax } from "../../store/read.ts"
import { readRows } from "../../store/storedRows.ts"
import type { FindOptions } from "../contract/List.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { type Scope, sortKeyOfCursor } from "../keys/cursors.ts"
import { ColumnReader } from "../ordering/columns.ts"
import { comparePositions, FirstRows, type Kept, type Position } from "../ordering/FirstRows.ts"
import { keptBytesMax, keptMax, type Part } from "../ordering/order.ts"
import { packPosition, sortedScope, unpackPosition } from "../ordering/sortCursors.ts"
import { type Term, termsOf } from "../ordering/terms.ts"
import type { Keyed, Listed, Pages, Query, RowFinder } from "../queries/Query.ts"
import type { Shapes } from "../shapes/shapes.ts"
import { countSelected, type Selection, selectRows, unlimited } from "./selectRows.ts"

type Options = Pick<FindOptions, "cursor" | "reverse"> & { readonly sort?: unknown }

/**
 * Returns whether the options have a `sort`. An inherited `sort` is ignored, because the options can be an instance of
 * a class with a method of that name.
 */
export const isSorted = (options: Options): boolean => options.sort !== undefined && Object.hasOwn(options, "sort")

interface Sort {
  readonly shapes: Shapes
  readonly definition: AnyCollection
  readonly terms: ReadonlyArray<Term>
  readonly selection: Selection
}

export interface Cursors extends Required<Pick<Query, "after" | "scope" | "sortKeyOf">> {
  readonly positionOf: (sortKey: Uint8Array) => Position | undefined
}

/** Validates the cursor of a sorted list, and returns the functions that convert between sort keys and positions. */
export const sortedCursors = (
  definition: AnyCollection,
  unsorted: Scope,
  terms: ReadonlyArray<Term>,
  cursor: unknown
): Cursors => {
  const { name: collection } = definition
  const scope = sortedScope(collection, unsorted, terms)
  const positionOf = (sortKey: Uint8Array) => unpackPosition(definition, terms.length, sortKey)
  return {
    scope,
    after: sortKeyOfCursor(collection, scope, cursor, (sortKey) => positionOf(sortKey) !== undefined),
    sortKeyOf: ({ key, sortValues = [] }) => packPosition(collection, { key, parts: sortValues }),
    positionOf
  }
}

/**
 * Wraps the query `unsorted`, which must have no cursor, in a sort. The new query applies `where` and `offset` itself,
 * so the returned selection has only the limit.
 */
export const sortedQuery = (
  shapes: Shapes,
  definition: AnyCollection,
  unsorted: Query,
  selection: Selection,
  options: Options
): { readonly query: Query; readonly selection: Selection } => {
  const { name: collection } = definition
  const terms = termsOf(collection, options.sort, definition.schema)
  if (options.reverse) {
    throw errorIn(
      collection,
      `a list with sort takes no reverse; give it to a term, as in { on: "name", reverse: true }`
    )
  }
  const sort = { shapes, definition, terms, selection }
  const { after, positionOf, scope, sortKeyOf } = sortedCursors(definition, unsorted.scope, terms, options.cursor)
  const query: Query = {
    ...unsorted,
    scope,
    after,
    sortKeyOf,
    open: async (view, from) => {
      const rows = await unsorted.open(view, undefined)
      return Object.assign(sortedFinder(sort, view, rows, from && positionOf(from)), { has: rows.has })
    }
  }
  return { query, selection: { offset: 0, limit: selection.limit, where: undefined } }
}

const tooLarge = ({ name }: AnyCollection, what: string): Error => {
  const problem = `sort keeps at most ${what}, with the rows that offset skips. Set a limit and use the cursor, or use find with an index in this order`
  return errorIn(name, problem, "invalid-argument", "too-large")
}

/** Calls `visit` for each row after the cursor. The same `position` object is reused for all rows. */
type Scan = (visit: (position: Position, rowBytes: number) => void, afterPage?: () => void) => Promise<void>

/** Keeps the first rows of a scan, and yields their positions in pages whose rows one request can read. */
const pagesOfFirst = async function* ({ definition, selection, terms }: Sort, scan: Scan, limit: number): Pages<Kept> {
  const first = new FirstRows(terms, selection.offset + limit)
  // Use the list's own limit here. `limit` includes the extra row that detects a next page, which must not count
  // against `keptMax`.
  const mayExceed = selection.offset + selection.limit > keptMax
  const add = (position: Position, rowBytes: number): void => {
    first.add(position, rowBytes)
    if (mayExceed && first.size > keptMax) throw tooLarge(definition, `${keptMax} rows`)
  }
  await scan(add, () => first.detach())
  if (first.isIncomplete) throw tooLarge(definition, `${keptBytesMax / 2 ** 20} MiB of keys and sort values`)
  const sorted = await first.sorted(selection.offset)
  for (let start = 0, end = 0; start < sorted.length; start = end) {
    const endMax = Math.min(sorted.length, start + smallReadMax)
    for (let bytes = 0; end < endMax && bytes < pageBytesMax; end++) bytes += sorted[end]!.rowBytes
    yield sorted.slice(start, end)
  }
}

export const sortedFinder = (
  sort: Sort,
  view: KvSnapshot,
  unsorted: RowFinder,
  after: Position | undefined
): RowFinder => {
  const { definition, selection, shapes, terms } = sort
  const all = { ...selection, offset: 0, limit: unlimited }
  let total: number | undefined
  const scan: Scan = async (visit, afterPage) => {
    const reader = new ColumnReader(shapes, definition, terms)
    const parts = terms.map((): Part => null)
    const position: Position = { parts, key: new Uint8Array() }
    let count = 0
    const onRow = (key: Uint8Array, rowBytes: number): void => {
      count += 1
      for (let i = 0; i < parts.length; i++) parts[i] = reader.partAt(i, key)
      position.key = key
      if (after === undefined || comparePositions(terms, position, after) > 0) visit(position, rowBytes)
    }
    await reader.forEach(selectRows(unsorted, all), onRow, afterPage)
    total = count
  }

  return {
    rows: async function* (limit) {
      for await (const page of pagesOfFirst(sort, scan, limit)) {
        const keys = page.map(({ key }) => key)
        const rows = await readRows(view, keys)
        yield page.flatMap(
          ({ key, parts }, i): Array<Listed> =>
            rows[i] ? [{ key, row: rows[i], sortKey: undefined, sortValues: parts }] : []
        )
      }
    },
    keys: async (limit) =>
      (async function* () {
        for await (const page of pagesOfFirst(sort, scan, limit))
          yield page.map(({ key, parts }): Keyed => ({ key, row: undefined, sortKey: undefined, sortValues: parts }))
      })(),
    count: async (limit) => {
      // Without a cursor, the count does not depend on the order, so no sort is needed.
      if (after === undefined) return countSelected(unsorted, { ...selection, limit })
      let count = 0
      await scan(() => count++)
      return Math.min(limit, Math.max(0, count - selection.offset))
    },
    total: async () => total ?? countSelected(unsorted, all),
    skip: async () => undefined
  }
}
