/**
 * Scans: reads page after page, each from a single region, until the end of the range. Each page looks up its region
 * again, so splits and leader transfers during a scan do no harm.
 */

import { Effect, Option, Stream } from "effect"
import { cfOf, countOf, limitOf, rangeOf, timeoutOf } from "../contract/arguments.ts"
import { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import type { Entry, ScanOptions } from "../contract/options.ts"
import type { Routing } from "../routing/makeRouting.ts"
import { entriesIn, firstSize, pageLimitOf, readSized, restOf, withEnd } from "../scan/pages.ts"
import { ReadAhead, type ScanPage } from "../scan/ReadAhead.ts"
import { type RawPageOptions, scanCommand } from "./commands.ts"
import { refusalOf } from "./replies.ts"

/** The default page size. A store returns at most `PAGE_ENTRIES_MAX` entries. */
const PAGE_ENTRIES = 512
const PAGE_ENTRIES_MAX = 10_240

interface Position {
  readonly range: Range | undefined
  /** The number of entries that are still wanted. */
  readonly left: number
  /** The number of entries to ask for in the next request. */
  readonly pageSize: number
}

export const scan = (routing: Routing, options: ScanOptions, defaultTimeoutMs: number): Stream.Stream<Entry, KvError> =>
  Stream.unwrap(
    routing.runner.started(() => {
      const timeoutMs = timeoutOf(options, defaultTimeoutMs)
      const left = limitOf(options.limit)
      const pageSize = Math.min(PAGE_ENTRIES_MAX, countOf("pageSize", options.pageSize ?? PAGE_ENTRIES, 1))
      const { keysOnly = false, reverse = false } = options
      const cf = cfOf(options)
      const first: Position = { range: rangeOf(options), left, pageSize: firstSize(routing, pageSize, keysOnly) }
      const ahead = new ReadAhead(routing.locator, reverse, (part, limit) =>
        readPage(routing, part, { cf, limit, reverse, keysOnly }, timeoutMs)
      )
      return Effect.succeed(
        Stream.paginate(first, (at) => {
          if (at.range === undefined || at.left === 0) return Effect.succeed([[], Option.none()] as const)
          const { range } = at
          const read = (limit: number) => ahead.page(range, limit)
          return Effect.map(readSized(Math.min(at.left, at.pageSize), pageSize, read), ({ nextSize, page }) => {
            const { entries, rest } = page
            const next: Position = { range: rest, left: at.left - entries.length, pageSize: nextSize }
            return [entries.copies(), next.range === undefined || next.left === 0 ? Option.none() : Option.some(next)]
          })
        })
      )
    })
  )

/**
 * Reads one page from the first region of the range, or from its last region in a reverse scan. Also returns the range
 * that remains.
 */
const readPage = Effect.fnUntraced(function* (
  routing: Routing,
  range: Range,
  options: RawPageOptions,
  timeoutMs: number
): Effect.fn.Return<ScanPage, KvError> {
  const { codec, runner } = routing
  const { region, reply } = yield* withEnd(routing, range, options.reverse, runner.nowMs() + timeoutMs, (asked) =>
    runner.run(scanCommand(codec, asked, options, pageLimitOf(routing)), timeoutMs)
  )
  const entries = entriesIn(codec, reply)
  if (entries instanceof KvError) return yield* entries
  if (entries.endsAtError) return yield* refusalOf(reply.kvs[entries.length]!.error!)
  const isFull = reply.cut !== undefined
  // After a full page there may be more entries. Otherwise the region is finished.
  const last = isFull || entries.length >= options.limit ? entries.copyOfKey(entries.length - 1) : undefined
  return { entries, rest: restOf(range, region, last, options.reverse), isFull }
})
