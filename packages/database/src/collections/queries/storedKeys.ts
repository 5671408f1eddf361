/** Skips and lists the keys of rows, or the entries of an index, without reading the rows. countKeys.ts finds the expired ones. */
import type { Entry } from "@reefkv/client/facade"
import type { Range } from "@reefkv/format"
import { mapKey } from "@reefkv/wire"
import { entryPages, storable } from "../../common/read.ts"
import { isIn } from "../keys/LowestSortKeys.ts"
import { type CountReader, directFor, expiredKeys, type KeysToCount } from "./countKeys.ts"
import type { Pages } from "./Query.ts"

/** Each round makes up for the expired rows that the one before has passed. The caller skips the remainder by reading rows. */
const roundsMax = 16

/** Passes up to `keys.limit` rows that have not expired. Undefined if only the rows can tell which these are. */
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

/** Works like `expiredKeys`, before the keys were counted. */
export const expiredAhead = (reader: CountReader, keys: KeysToCount): Promise<ReadonlyArray<Uint8Array> | undefined> =>
  // A live query must not depend on a whole collection because of a guess.
  expiredKeys(reader, keys, reader.live === undefined ? keys.limit : 0)

/** At least the first `keys.limit` keys that have not expired, each made into an item. Only those of an index come with a value. */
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
