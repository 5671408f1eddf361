/**
 * The pages of a scan: how many entries to request, and where to continue. The sizes of the values are not known before
 * the first response. So ReefKV's stores are asked to end a page at about 1 MiB, and say in the reply if they did. A short
 * page without that mark ends its region, because TiKV and stores up to 0.7 limit a page only by its entries.
 */
import { EMPTY, type KeyCodec, type kvrpcpb, nextKey, WireError } from "@reefkv/wire"
import { PairPage } from "@reefkv/wire/internal"
import { Effect } from "effect"
import { nonEmpty } from "../contract/arguments.ts"
import { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import type { Routing } from "../routing/makeRouting.ts"
import { isKnownToHave, learnAbility } from "../servers/abilities.ts"

/** A refused page is requested again with this many times fewer entries. After that the size doubles each time. */
const shrink = 8
const grow = 2
/** For stores that cut no page. It is well below what they put into one response. */
const pageBytes = 8 * 1024 * 1024
/** A store holds a reply in its memory until the client has read it, so a slow client must not get a large one. */
const pageLimit: kvrpcpb.PageLimit = { bytes: 1024 * 1024 }

/** It is called for each request, because a client learns the kind of its servers while it routes the first one. */
export type PageLimitNow = () => kvrpcpb.PageLimit | undefined

/** For scans and batch gets. A store in this process hands over its reply at once, and TiKV gets none of ReefKV's fields. */
export const pageLimitOf =
  (routing: Routing): PageLimitNow =>
  () =>
    routing.stores.readNow === undefined && isKnownToHave(routing, "pageLimits") ? pageLimit : undefined

export interface PageOptions {
  readonly limit: number
  readonly reverse: boolean
  readonly keysOnly: boolean
}

export interface SizedPage<Page> {
  readonly page: Page
  /** The number of entries for the next request. */
  readonly nextSize: number
}

/** TiKV refuses no response for its size, so there a small first page shows how large the values are. */
const trialEntries = 32

export const firstSize = (routing: Routing, size: number, keysOnly: boolean): number =>
  keysOnly || isKnownToHave(routing, "pageLimits") ? size : Math.min(size, trialEntries)

/** Reads a page of at most `size` entries. Later ones have at most `sizeMax`. */
export const readSized = Effect.fnUntraced(function* <
  Page extends { readonly entries: PairPage; readonly isFull?: boolean }
>(
  size: number,
  sizeMax: number,
  read: (size: number) => Effect.Effect<Page, KvError>
): Effect.fn.Return<SizedPage<Page>, KvError> {
  for (let asked = size; ; asked = Math.ceil(asked / shrink)) {
    const result = yield* Effect.result(read(asked))
    if (result._tag === "Success") {
      const page = result.success
      // A store reads ahead up to the number of entries, so a higher one would waste its work.
      if (page.isFull === true) return { page, nextSize: Math.min(sizeMax, page.entries.length) }
      const bytes = page.entries.valueBytes
      const fitting = bytes === 0 ? sizeMax : Math.ceil((pageBytes * page.entries.length) / bytes)
      return { page, nextSize: Math.min(sizeMax, asked * grow, fitting) }
    }
    // The response may have been too large, which only a smaller request can show.
    if (result.failure.reason !== "refused" || asked === 1) return yield* result.failure
  }
})

/** The entries of a reply, with the user's keys. */
export const entriesIn = (codec: KeyCodec, reply: Parameters<typeof PairPage.ofReply>[0]): PairPage | KvError => {
  try {
    return PairPage.ofReply(reply, codec.encodeKey(EMPTY))
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause
    return new KvError({ reason: "refused", message: `scan: a store returned an invalid page: ${cause.message}` })
  }
}

/** Longer than a key of ReefKV. */
const highestKeyBytes = 4_097

/**
 * Gives `read` the range for a request. TiKV takes the open end of a reverse scan for the lowest key, and a keyspace has an end.
 * Source: tikv `service/kv.rs`, `future_scan`; `raw/store.rs`, `reverse_raw_scan`.
 */
export const withEnd = <A>(
  routing: Routing,
  range: Range,
  reverse: boolean,
  deadlineMs: number,
  read: (range: Range) => Effect.Effect<A, KvError>
): Effect.Effect<A, KvError> =>
  !reverse || range.end.length > 0 || routing.codec.api === "V2" || isKnownToHave(routing, "openReverseScans")
    ? read(range)
    : Effect.flatMap(learnAbility(routing, "openReverseScans", deadlineMs), (isServed) =>
        read(isServed ? range : { start: range.start, end: new Uint8Array(highestKeyBytes).fill(0xff) })
      )

/** Returns the part of the range after a page. `last` is the last key of the page, or undefined if the page has finished its region. */
export const restOf = (range: Range, region: Range, last: Uint8Array | undefined, reverse: boolean) => {
  const bound = reverse ? (last ?? region.start) : last === undefined ? region.end : nextKey(last)
  if (bound.length === 0) return undefined
  return reverse ? nonEmpty(range.start, bound) : nonEmpty(bound, range.end)
}
