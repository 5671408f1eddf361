/** The query of `list`. */
import type { KvSnapshot } from "@reefkv/client"
import type { Key } from "../../format/key.ts"
import { join, type Range, sharedRowsOf } from "../../format/layout.ts"
import { scanRows } from "../../store/storedRows.ts"
import type { FindOptions } from "../contract/List.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { rangeAfterCursor, type Scope, sortKeyOfCursor } from "../keys/cursors.ts"
import { isIn } from "../keys/LowestSortKeys.ts"
import { isKeyOf, type KeyBounds, keyRangesOf } from "../keys/rowKeys.ts"
import { countKeys } from "./countKeys.ts"
import type { Finder, Keyed, Query } from "./Query.ts"
import { aliveKeys, skipKeys } from "./storedKeys.ts"

export const finderOfKeys = (view: KvSnapshot, collection: string, range: Range, reverse: boolean): Finder => ({
  rows: (limit) => scanRows(view, range, limit, reverse),
  keys: (limit) =>
    aliveKeys(view, { collection, range, limit, reverse }, (entries) => entries.map(([key]): Keyed => ({ key }))),
  count: (limit) => countKeys(view, { collection, range, limit, reverse }),
  skip: async (limit) => {
    const passed = await skipKeys(view, { collection, range, limit, reverse })
    return passed && { skipped: passed.skipped, rest: finderOfKeys(view, collection, passed.rest, reverse) }
  },
  has: ({ key }) => isIn(range, key)
})

export const queryByKeys = (
  definition: AnyCollection,
  options: KeyBounds & Pick<FindOptions<Key>, "reverse">,
  cursor: unknown
): Query => {
  const { name: collection } = definition
  const { reverse = false } = options
  const rows = sharedRowsOf(collection)
  const { all, prefixed } = keyRangesOf(definition, options)
  const scope: Scope = { kind: "keys", starts: [prefixed.start], reverse }
  const fits = (packed: Uint8Array) => isKeyOf(definition, packed) && isIn(prefixed, join(rows, packed))
  return {
    scope,
    after: sortKeyOfCursor(collection, scope, cursor, fits),
    rowRange: all,
    searches: [],
    open: (view, after) => finderOfKeys(view, collection, rangeAfterCursor(all, rows, after, reverse), reverse)
  }
}
