/**
 * Decides how many entries each page of a scan requests, and where the next page continues. The sizes of the values are
 * unknown before the first response. So ReefKV's stores are asked to end a page at about 1 MiB, and they mark the reply
 * if they did. A short page without that mark means that its region is finished, because TiKV and ReefKV up to 0.7
 * limit a page only by its number of entries.
 */
import { EMPTY, type KeyCodec, type kvrpcpb, nextKey, PairPage, WireError } from "@reefkv/wire"
import { Effect } from "effect"
import { nonEmpty } from "../contract/arguments.ts"
import { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import type { Routing } from "../routing/makeRouting.ts"
import { isKnownToHave, learnAbility } from "../servers/abilities.ts"

/** After a refused page, the number of entries is divided by `shrink`. Each successful page multiplies it by `grow`. */
const shrink = 8
const grow = 2
/**
 * The target size of a page from a store that does not limit pages by bytes. It is well below the stores' limit for one
 * response.
 */
const pageBytes = 8 * 1024 * 1024
/**
 * The size limit of a page. A store holds a reply in memory until the client has read it, so a slow client must not get
 * large replies.
 */
const pageLimit: kvrpcpb.PageLimit = { bytes: 1024 * 1024 }

/**
 * Returns the page limit for a request. It is evaluated for each request, because a client only learns the kind of its
 * servers while it routes the first one.
 */
export type PageLimitNow = () => kvrpcpb.PageLimit | undefined

/**
 * Provides the page limit for scans and batch gets. There is no limit for a store in this process, which hands over its
 * reply at once, or for TiKV, which does not know the field.
 */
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

/**
 * The size of the first page on TiKV. TiKV never refuses a response for its size, so a small first page is used to find
 * out how large the values are.
 */
const trialEntries = 32

export const firstSize = (routing: Routing, size: number, keysOnly: boolean): number =>
  keysOnly || isKnownToHave(routing, "pageLimits") ? size : Math.min(size, trialEntries)

/** Reads a page of at most `size` entries, and chooses the size of the next page, which is at most `sizeMax`. */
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
      // After a full page, ask for no more entries than fitted. A store reads ahead up to the requested number, so a
      // higher one wastes its work.
      if (page.isFull === true) return { page, nextSize: Math.min(sizeMax, page.entries.length) }
      const bytes = page.entries.valueBytes
      const fitting = bytes === 0 ? sizeMax : Math.ceil((pageBytes * page.entries.length) / bytes)
      return { page, nextSize: Math.min(sizeMax, asked * grow, fitting) }
    }
    // Retry a refusal with a smaller page, because that is the only way to find out whether the response was too large.
    if (result.failure.reason !== "refused" || asked === 1) return yield* result.failure
  }
})

/** Decodes the entries of a reply, and converts their keys to user keys. */
export const entriesIn = (codec: KeyCodec, reply: Parameters<typeof PairPage.ofReply>[0]): PairPage | KvError => {
  try {
    return PairPage.ofReply(reply, codec.encodeKey(EMPTY))
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause
    return new KvError({ reason: "refused", message: `scan: a store returned an invalid page: ${cause.message}` })
  }
}

/** The length of an upper bound that is longer than any key that TiKV accepts by default. */
const highestKeyBytes = 8_193

/**
 * Calls `read` with the range to request. For a reverse scan on TiKV, an open end is replaced by a very high key,
 * because TiKV would treat it as the lowest key. API V2 does not need that, because its keyspace provides an end.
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
