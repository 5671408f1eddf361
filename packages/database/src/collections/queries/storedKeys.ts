/** Skips and lists row keys or index entries, without reading the rows. countKeys.ts finds the keys of expired rows. */
import type { Entry } from "@reefkv/client"
import { mapKey } from "@reefkv/wire"
import type { Range } from "../../format/layout.ts"
import { entryPages, storable } from "../../store/read.ts"
import { isIn } from "../keys/LowestSortKeys.ts"
import { type CountReader, directFor, expiredKeys, type KeysToCount } from "./countKeys.ts"
import type { Pages } from "./Query.ts"

/**
 * The most rounds of `skipKeys`. Each round skips as many further keys as the previous round has passed expired rows.
 * After the last round, the caller skips the remainder by reading rows.
 */
const roundsMax = 16

/** Skips up to `keys.limit` live rows. Returns undefined if the live rows cannot be identified without reading them. */
export const skipKeys = async (
  reader: CountReader,
  keys: KeysToCount
): Promise<{ readonly skipped: number; readonly rest: Range } | undefined> => {
  const { limit, range, reverse } = keys
  const direct = directFor(reader, keys)
  if (direct === undefined) return undefined
  let { count, rest } = await direct.count(storable(range), limit, reverse)
  const expired = count === 0 ? [] : await expiredKeys(reader, keys, count)
  if (expired === undefined) return undefined
  for (let round = 1; ; round++) {
    const left = rest ?? { start: range.start, end: range.start }
    const skipped = count - expired.filter((key) => !isIn(left, key)).length
    if (rest === undefined || skipped === limit || round === roundsMax) return { skipped, rest: left }
    const next = await direct.count(rest, limit - skipped, reverse)
    count += next.count
    rest = next.rest
  }
}

/** Works like `expiredKeys`, for a caller that has not counted the keys yet. */
export const expiredAhead = (reader: CountReader, keys: KeysToCount): Promise<ReadonlyArray<Uint8Array> | undefined> =>
  // The limit is only a guess at the count. A live query passes 0, so that a guess cannot make it depend on the whole
  // collection.
  expiredKeys(reader, keys, reader.live === undefined ? keys.limit : 0)

/**
 * Yields at least the first `keys.limit` keys of live rows, converted by `itemsOf`. Index entries are read with their
 * values, and row keys without.
 */
export const aliveKeys = async <Item>(
  reader: CountReader,
  keys: KeysToCount,
  itemsOf: (entries: ReadonlyArray<Entry>) => ReadonlyArray<Item>
): Promise<Pages<Item> | undefined> => {
  const expired = await expiredAhead(reader, keys)
  if (expired === undefined) return undefined
  const { index, range, reverse } = keys
  const limit = keys.limit + expired.length
  const ids = new Set(expired.map(mapKey))
  return (async function* () {
    const pages =
      index === undefined
        ? reader.scan({ ...storable(range), limit, reverse, keysOnly: true }).pages()
        : entryPages(reader, range, limit, reverse)
    for await (const page of pages) yield itemsOf(ids.size === 0 ? page : page.filter(([key]) => !ids.has(mapKey(key))))
  })()
}
