/**
 * Runs one call with many keys. The keys are grouped by region, and each group is divided into requests of limited
 * size. If a region has split by the time its request is sent, the request contains only some of the keys, and the
 * remaining keys are sent in the next round. Rounds continue until no key is left or the deadline is reached.
 *
 * A store may also answer only the first keys of a read, if their values fill a page. Each of the following rounds then
 * sends a few requests of about one page each.
 */
import type { kvrpcpb } from "@reefkv/wire"
import { Effect, Fiber, Result } from "effect"
import { KvError } from "../contract/KvError.ts"
import { type KeyItem, sizeOf } from "../contract/keys.ts"
import type { Stores } from "../store/Stores.ts"
import type { BatchCommand, RegionReply } from "./Command.ts"
import { ASK_MS, type Locator } from "./Locator.ts"
import { type CachedRegion, holds, type RegionCache } from "./RegionCache.ts"
import type { Runner } from "./Runner.ts"

/** The maximum number of concurrent requests of one call. */
export const BATCH_CONCURRENCY = 32
/**
 * The maximum number of keys of one call that an embedded store processes at a time. It runs all pending requests in
 * one pass on the program's thread, so more keys would block the event loop for longer, and save only a few syncs.
 */
const EMBEDDED_ITEMS_MAX = 1_024
/** The maximum number of keys or pairs in one request. */
const ITEMS_MAX = 512
/**
 * The maximum size of the keys and values in one request. A request becomes one Raft entry, whose limit is much higher.
 */
export const BYTES_MAX = 64 * 1024
/** After a request was refused, the number of keys per request is divided by this factor. */
const SHRINK = 8
/**
 * The maximum number of requests in a round that follows a full page. It is small because a store holds their replies
 * in memory until the client has read them.
 */
const PAGES_AT_ONCE = 4
/** After a round without a full page, the number of keys per request is multiplied by this factor. */
const GROW = 4

export interface BatchRunner {
  readonly runner: Runner
  readonly locator: Locator
  readonly cache: RegionCache
  readonly stores: Pick<Stores, "isEmbedded">
}

export interface Batch<Reply extends RegionReply, Item extends KeyItem> {
  readonly items: ReadonlyArray<Item>
  readonly deadlineMs: number
  readonly make: (items: ReadonlyArray<Item>) => BatchCommand<Reply, Item>
  /** Handles a reply, and returns the error that it contains, if any. `taken` are the items of its request. */
  readonly onReply: (reply: Reply, region: CachedRegion, taken: ReadonlyArray<Item>) => KvError | undefined
  /**
   * If true, the keys of a refused request are sent again in smaller requests, because its response may have been too
   * large. The call fails when a request with a single key is refused.
   */
  readonly shrink: boolean
  /**
   * Returns the `PageCut` of a reply, which says where the store ended the page. It is only needed for requests with a
   * `PageLimit`.
   */
  readonly cutOf?: ((reply: Reply) => kvrpcpb.PageCut | undefined) | undefined
  /**
   * If true, a large batch is passed to an embedded store over several event-loop ticks. Only a transaction may allow
   * that, because its timestamp fixes its order. A raw call would be overtaken by later calls.
   */
  readonly mayPace?: boolean
  /** If true, `onReply` also gets the replies that arrive after the call was interrupted or has failed. */
  readonly takesLateReplies?: boolean
}

export const runBatch = Effect.fnUntraced(function* <Reply extends RegionReply, Item extends KeyItem>(
  parts: BatchRunner,
  batch: Batch<Reply, Item>
): Effect.fn.Return<void, KvError> {
  const { cutOf, deadlineMs, make, onReply, shrink } = batch
  let itemsMax = ITEMS_MAX
  /** The estimated number of keys that fill a page. It falls below `ITEMS_MAX` only after a full page. */
  let pageItems = ITEMS_MAX
  let rest = batch.items
  while (rest.length > 0) {
    const isPaced = batch.mayPace === true && parts.stores.isEmbedded === true && rest.length > EMBEDDED_ITEMS_MAX
    // Yield to the event loop, because the caller has just iterated over all items and the grouping does so again.
    if (isPaced) yield* Effect.yieldNow
    const located = yield* locateAll(parts, rest, deadlineMs)
    const groups = located.flatMap((group) => chunks(group, Math.min(itemsMax, pageItems)))
    const postponed = pageItems < ITEMS_MAX ? groups.splice(PAGES_AT_ONCE).flat() : []
    const left: Array<Item> = []
    let fullPageItems = 0
    const concurrency = isPaced ? embeddedConcurrency(groups) : BATCH_CONCURRENCY
    yield* Effect.forEach(
      groups,
      (group) => {
        const { command, taken } = make(group)
        const onRefusal = (refusal: KvError): Effect.Effect<void, KvError> => {
          if (!shrink || group.length === 1) return Effect.fail(refusal)
          itemsMax = Math.min(itemsMax, Math.ceil(group.length / SHRINK))
          left.push(...group)
          return Effect.void
        }
        const asked = Effect.matchEffect(parts.runner.runUntil(command, deadlineMs), {
          onFailure: (error) => (error.reason === "refused" ? onRefusal(error) : Effect.fail(error)),
          onSuccess: ({ region, reply }) => {
            const items = taken()
            const refusal = onReply(reply, region, items)
            if (refusal !== undefined) return onRefusal(refusal)
            const cut = cutOf?.(reply)
            if (cut !== undefined) fullPageItems = Math.max(fullPageItems, cut.keys)
            const count = cut?.keys ?? items.length
            if (count === group.length) return Effect.void
            const done = new Set(items.slice(0, count))
            left.push(...group.filter((item) => !done.has(item)))
            return Effect.void
          }
        })
        const answered = batch.takesLateReplies
          ? Effect.flatMap(Effect.forkDetach(asked, { startImmediately: true }), Fiber.join)
          : asked
        // Yield explicitly, because an embedded store answers a read synchronously, so nothing else would end the
        // event-loop tick.
        return isPaced ? Effect.andThen(answered, Effect.yieldNow) : answered
      },
      { concurrency, discard: true }
    )
    pageItems = fullPageItems > 0 ? fullPageItems : Math.min(ITEMS_MAX, pageItems * GROW)
    rest = left.concat(postponed)
  }
})

const embeddedConcurrency = (groups: ReadonlyArray<ReadonlyArray<KeyItem>>): number => {
  const longest = groups.reduce((most, { length }) => Math.max(most, length), 1)
  return Math.min(BATCH_CONCURRENCY, Math.floor(EMBEDDED_ITEMS_MAX / longest))
}

/** True if `runBatch` would send the items in a single request. */
export const fitsOneRequest = (cache: RegionCache, items: ReadonlyArray<KeyItem>): boolean => {
  const [first] = items
  if (first === undefined || items.length > ITEMS_MAX) return false
  // A single item is sent whatever its size is.
  if (items.length === 1) return true
  const region = cache.locate(first.key)
  let bytes = 0
  for (const item of items) bytes += sizeOf(item)
  return region !== undefined && bytes <= BYTES_MAX && items.every(({ key }) => holds(region, key))
}

/** Groups the items by region. An item whose region was not found is a group of its own. */
const locateAll = Effect.fnUntraced(function* <Item extends KeyItem>(
  { cache, locator, runner }: BatchRunner,
  items: ReadonlyArray<Item>,
  deadlineMs: number
): Effect.fn.Return<ReadonlyArray<ReadonlyArray<Item>>, KvError> {
  const known = groupByRegion(cache, items)
  if (known.unknown.length === 0) return known.groups
  const lookUps = Effect.callback<KvError | undefined>((resume) => {
    let open = known.unknown.length
    let last: KvError | undefined
    for (const item of known.unknown) {
      locator.locate(item.key, false, (located) => {
        if (Result.isFailure(located)) last = located.failure
        // After a failure, wait for the other lookups only if their next request ends before the deadline.
        const isLate = last !== undefined && runner.nowMs() + ASK_MS > deadlineMs
        if (--open === 0 || isLate) resume(Effect.succeed(last))
      })
    }
  })
  // A lookup can wait for the requests of other calls, and then for its own. A longer timeout needs no timer.
  const leftMs = Math.max(1, Math.ceil(deadlineMs - runner.nowMs()))
  const failure = yield* leftMs >= 2 * ASK_MS
    ? lookUps
    : Effect.timeoutOrElse(lookUps, { duration: leftMs, orElse: () => Effect.undefined })
  // If the scheduler is unavailable, the commands below ask it again until the deadline.
  if (failure !== undefined && failure.reason !== "unavailable") return yield* failure
  if (runner.nowMs() >= deadlineMs) {
    return yield* new KvError({
      reason: "deadline",
      message: `the regions of the keys were not found before the deadline${failure === undefined ? "" : `: ${failure.message}`}`
    })
  }
  const found = groupByRegion(cache, items)
  return [...found.groups, ...found.unknown.map((item) => [item])]
})

const groupByRegion = <Item extends KeyItem>(cache: RegionCache, items: ReadonlyArray<Item>) => {
  const groups = new Map<CachedRegion, Array<Item>>()
  const unknown: Array<Item> = []
  for (const item of items) {
    const region = cache.locate(item.key)
    if (region === undefined) {
      unknown.push(item)
      continue
    }
    const group = groups.get(region)
    if (group === undefined) groups.set(region, [item])
    else group.push(item)
  }
  return { groups: [...groups.values()], unknown }
}

const chunks = <Item extends KeyItem>(
  items: ReadonlyArray<Item>,
  itemsMax: number
): ReadonlyArray<ReadonlyArray<Item>> => {
  const out: Array<Array<Item>> = []
  let current: Array<Item> = []
  let bytes = 0
  for (const item of items) {
    const size = sizeOf(item)
    if (current.length > 0 && (current.length >= itemsMax || bytes + size > BYTES_MAX)) {
      out.push(current)
      current = []
      bytes = 0
    }
    current.push(item)
    bytes += size
  }
  if (current.length > 0) out.push(current)
  return out
}
