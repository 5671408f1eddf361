/**
 * Sorted keys and values that are read page by page: from a cluster or from the files of a backup. Several sources are walked
 * together with `join`, in memory for a page of each. Merging the files of several backups, finding what has changed, and
 * comparing a restored range with its backup are three choices of `pick`.
 */
import { compareBytes, EMPTY, type Item, type KeyRange } from "@reefkv/wire"
import { Effect } from "effect"

/** The next page, in ascending key order; undefined after the last one. It can be empty. */
export type Pages<E> = Effect.Effect<ReadonlyArray<Item> | undefined, E>

export const everything: KeyRange = { start: EMPTY, end: EMPTY }

/** Undefined if all pages are empty. */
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

/** `pick` gets the item of each source, for one key after another, and returns the item of the result, if there is one. */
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
    // The smallest key is known only as long as each source has an item, or has ended.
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

/** The state after several backups, the newest first. */
export const merged = <E>(newestFirst: ReadonlyArray<Pages<E>>): Pages<E> =>
  join(newestFirst, (found) => {
    const newest = found.find((item) => item !== undefined)
    return newest?.value === undefined ? undefined : newest
  })

/** Stores tell how many seconds are left, so the time of the expiry is not exact. */
const expiryToleranceSeconds = 2

export const isSame = (a: Item, b: Item): boolean =>
  a.value !== undefined &&
  b.value !== undefined &&
  compareBytes(a.value, b.value) === 0 &&
  (a.expiresAt === 0) === (b.expiresAt === 0) &&
  Math.abs(a.expiresAt - b.expiresAt) <= expiryToleranceSeconds

/** What turns `before` into `after`: new values, and deleted keys. */
export const changes = <E>(before: Pages<E>, after: Pages<E>): Pages<E> =>
  join([before, after], ([old, now]) => {
    if (now !== undefined) return old !== undefined && isSame(old, now) ? undefined : now
    return old === undefined ? undefined : { key: old.key, value: undefined, expiresAt: 0 }
  })
