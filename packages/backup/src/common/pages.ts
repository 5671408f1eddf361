/**
 * Sorted keys and values that are read page by page, from a cluster or from the files of a backup. `join` merges
 * several such sources by key, and holds only one page of each in memory. With different `pick` callbacks it merges the
 * files of several backups, finds what has changed, or compares a restored range with its backup.
 */
import { compareBytes, EMPTY, type Item, type KeyRange } from "@reefkv/wire"
import { Effect } from "effect"

/**
 * Each run of this effect returns the next page in ascending key order, or undefined after the last page. A page can be
 * empty.
 */
export type Pages<E> = Effect.Effect<ReadonlyArray<Item> | undefined, E>

export const everything: KeyRange = { start: EMPTY, end: EMPTY }

/** Returns the first item, or undefined if all pages are empty. */
export const firstItem = Effect.fnUntraced(function* <E>(pages: Pages<E>) {
  for (let page = yield* pages; page !== undefined; page = yield* pages) if (page.length > 0) return page[0]
  return undefined
})

interface Cursor<E> {
  readonly pages: Pages<E>
  page: ReadonlyArray<Item>
  at: number
  isEnded: boolean
}

const hasItem = <E>({ at, page }: Cursor<E>): boolean => at < page.length

/**
 * Merges the sources by key. For each key, `pick` receives every source's item with that key, or undefined where a
 * source lacks it. It returns the item for the result, or undefined to leave the key out.
 */
export const join = <E>(
  sources: ReadonlyArray<Pages<E>>,
  pick: (found: ReadonlyArray<Item | undefined>) => Item | undefined
): Pages<E> => {
  const cursors = sources.map((pages): Cursor<E> => ({ pages, page: [], at: 0, isEnded: false }))
  const fill = Effect.fnUntraced(function* (cursor: Cursor<E>) {
    while (!cursor.isEnded && !hasItem(cursor)) {
      const page = yield* cursor.pages
      cursor.isEnded = page === undefined
      cursor.page = page ?? []
      cursor.at = 0
    }
  })
  return Effect.gen(function* () {
    for (const cursor of cursors) yield* fill(cursor)
    if (!cursors.some(hasItem)) return undefined
    const picked: Array<Item> = []
    // Stop as soon as a source needs its next page, because that page may contain the smallest key.
    while (cursors.every((cursor) => cursor.isEnded || hasItem(cursor)) && cursors.some(hasItem)) {
      let key: Uint8Array | undefined
      for (const { at, page } of cursors) {
        const item = page[at]
        if (item !== undefined && (key === undefined || compareBytes(item.key, key) < 0)) key = item.key
      }
      const found = cursors.map((cursor) => {
        const item = cursor.page[cursor.at]
        if (item === undefined || key === undefined || compareBytes(item.key, key) !== 0) return undefined
        cursor.at++
        return item
      })
      const item = pick(found)
      if (item !== undefined) picked.push(item)
    }
    return picked
  })
}

/** Merges a chain of backups, given newest first. Each key gets its newest value, and deleted keys are left out. */
export const merged = <E>(newestFirst: ReadonlyArray<Pages<E>>): Pages<E> =>
  join(newestFirst, (found) => {
    const newest = found.find((item) => item !== undefined)
    return newest?.value === undefined ? undefined : newest
  })

/**
 * Expiry times that differ by at most this much count as equal. They are not exact, because stores report only the
 * remaining seconds.
 */
const expiryToleranceSeconds = 2

export const isSame = (a: Item, b: Item): boolean =>
  a.value !== undefined &&
  b.value !== undefined &&
  compareBytes(a.value, b.value) === 0 &&
  (a.expiresAt === 0) === (b.expiresAt === 0) &&
  Math.abs(a.expiresAt - b.expiresAt) <= expiryToleranceSeconds

/** Returns the changes that turn `before` into `after`: new values, and deleted keys. */
export const changes = <E>(before: Pages<E>, after: Pages<E>): Pages<E> =>
  join([before, after], ([old, now]) => {
    if (now !== undefined) return old !== undefined && isSame(old, now) ? undefined : now
    return old === undefined ? undefined : { key: old.key, value: undefined, expiresAt: 0 }
  })
