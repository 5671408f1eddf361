/** Paginates rows or messages with cursors. Each page has links to the previous and the next page. */
import type { KvError } from "@reefkv/client"
import type { PageLinks, PageRequest } from "@reefkv/server"
import { fromHex, hex } from "@reefkv/wire"
import { Effect, Stream } from "effect"

const pageRows = 50
/** A page ends early after it has passed this many items that it does not show, such as expired rows. */
const skippedMax = 10_000

/**
 * Reads one page. `show` converts an item to what the page displays, or returns undefined to skip it. It runs while the
 * items are read, so that their values, which can take megabytes each, are not kept.
 */
export const readPage = Effect.fnUntraced(function* <Item extends { readonly position: Uint8Array }, Shown>(
  { after, before, reverse }: PageRequest,
  scan: (paging: { after: Uint8Array | undefined; reverse: boolean }) => Stream.Stream<Item, KvError>,
  show: (item: Item) => Shown | undefined
): Effect.fn.Return<
  { readonly shown: ReadonlyArray<Shown>; readonly skipped: number; readonly links: PageLinks },
  KvError
> {
  // A request with `before` asks for the previous page, which is read backwards from its end.
  const isBackwards = before !== undefined
  const from = before ?? after
  const shown: Array<Shown> = []
  let skipped = 0
  let first: Uint8Array | undefined
  let last: Uint8Array | undefined
  let hasMore = false
  const items = scan({ after: from ? fromHex(from) : undefined, reverse: reverse !== isBackwards })
  yield* Stream.runForEachWhile(items, (item) =>
    Effect.sync(() => {
      const one = show(item)
      hasMore = one === undefined ? skipped === skippedMax : shown.length === pageRows
      if (hasMore) return false
      if (one === undefined) skipped++
      else shown.push(one)
      first ??= item.position
      last = item.position
      return true
    })
  )
  const onwards = hasMore && last !== undefined ? hex(last) : undefined
  const back = from && first !== undefined ? hex(first) : undefined
  const [previous, next] = isBackwards ? [onwards, back] : [back, onwards]
  const links = { ...(previous === undefined ? {} : { previous }), ...(next === undefined ? {} : { next }) }
  return { shown: isBackwards ? shown.toReversed() : shown, skipped, links }
})
