/** Turns the pages that a snapshot reads into the stream of a scan, and merges the writes of a transaction into it. */
import { PairPage } from "@reefkv/wire"
import { Effect, Option, Scope, Stream } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { Range } from "../../contract/keys.ts"
import type { Entry } from "../../contract/options.ts"
import type { Routing } from "../../routing/makeRouting.ts"
import { firstSize, readSized } from "../../scan/pages.ts"
import { ReadAhead, type ScanPage } from "../../scan/ReadAhead.ts"
import type { BufferView } from "../buffer/WriteBuffer.ts"
import type { Hold } from "../history/Holds.ts"

/** Entries per request of a scan. */
const pageEntries = 512

const noEntries: ScanPage = { entries: PairPage.empty, rest: undefined }

export interface Counted {
  readonly count: number
  /**
   * The part of the range after the last counted key, if the count reached its limit. It is undefined if the range has
   * no more keys.
   */
  readonly rest: Range | undefined
}

/** `count` is the number of entries, unless the store has counted the keys instead of returning them. */
export interface ReadPage extends ScanPage, Counted {}

/** A page of a scan, before the writes of a transaction are merged in. */
export interface ScannedPage {
  /** The part of the scan's range that the page covers. */
  readonly range: Range
  readonly entries: ReadonlyArray<Entry>
  /** The key at which the scan reached its limit, or undefined if it has not. */
  readonly lastKey: Uint8Array | undefined
  readonly scanStart: Uint8Array
  readonly reverse: boolean
  readonly keysOnly: boolean
  readonly writes: BufferView | undefined
}

/**
 * Converts scan results to the items of the stream. `ofPage` takes a store's page, and `ofEntries` takes entries that
 * were merged with a transaction's writes.
 */
export interface ScanForm<A> {
  readonly ofPage: (page: PairPage) => ReadonlyArray<A>
  readonly ofEntries: (entries: ReadonlyArray<Entry>) => ReadonlyArray<A>
}
export const asEntries: ScanForm<Entry> = { ofPage: (page) => page.copies(), ofEntries: (entries) => entries }
export const asPages: ScanForm<PairPage> = {
  ofPage: (page) => (page.length === 0 ? [] : [page]),
  ofEntries: (entries) => asPages.ofPage(PairPage.of(entries))
}

interface Scan {
  /** The range to scan, or undefined if it is empty. */
  readonly range: Range | undefined
  readonly limit: number
  readonly keysOnly: boolean
  readonly reverse: boolean
  readonly writes: BufferView | undefined
}

/** What a scan needs of its SnapshotReads. */
interface PageSource {
  readonly routing: Routing
  readonly page: (range: Range, limit: number) => Effect.Effect<ScanPage, KvError>
  readonly hold: () => Hold
  readonly onPage: ((page: ScannedPage) => void) | undefined
  readonly scanStep: (<A>(step: Effect.Effect<A, KvError>) => Effect.Effect<A, KvError>) | undefined
}

export const pagedScan = <A>(
  form: ScanForm<A>,
  scan: Scan,
  source: PageSource
): Effect.Effect<Stream.Stream<A, KvError>, never, Scope.Scope> => {
  const { keysOnly, reverse, writes } = scan
  const first = {
    range: scan.range,
    left: scan.limit,
    size: firstSize(source.routing, pageEntries, keysOnly),
    hidden: 0
  }
  const ahead = new ReadAhead(source.routing.locator, reverse, source.page)
  let hold: Hold | undefined
  return Effect.map(Effect.scope, (scope) =>
    Stream.paginate(first, ({ hidden, left, range, size }) => {
      if (range === undefined || left === 0) return Effect.succeed([[], Option.none()] as const)
      const unread = writes === undefined ? range : writes.unread(range, reverse)
      const read = (limit: number) => (unread === undefined ? Effect.succeed(noEntries) : ahead.page(unread, limit))
      // Ask for extra entries, because the transaction's buffered deletes hide some of the store's entries. The number
      // hidden so far is the estimate for how many more will be.
      const sized = readSized(Math.min(left + hidden, size), pageEntries, read)
      const stepping = Effect.flatMap(sized, ({ nextSize, page }) => {
        const covered = readOf(range, page.rest, reverse)
        const merged =
          writes?.mayHave(covered) === true
            ? writes.merge(page.entries.copies(), covered, { keysOnly, limit: left, reverse })
            : undefined
        const count = merged?.length ?? Math.min(left, page.entries.length)
        source.onPage?.({
          range: covered,
          entries: page.entries.views(),
          lastKey: merged === undefined ? page.entries.copyOfKey(left - 1) : merged[left - 1]?.[0],
          scanStart: first.range?.start ?? range.start,
          reverse,
          keysOnly,
          writes
        })
        const next = {
          range: page.rest,
          left: left - count,
          size: nextSize,
          hidden: hidden + Math.max(0, page.entries.length - count)
        }
        const isLast = next.range === undefined || next.left === 0
        const items = merged === undefined ? form.ofPage(page.entries.first(left)) : form.ofEntries(merged)
        const step = [items, isLast ? Option.none() : Option.some(next)] as const
        if (isLast) hold?.release()
        if (isLast || hold !== undefined || writes !== undefined) return Effect.succeed(step)
        hold = source.hold()
        return Effect.as(Scope.addFinalizer(scope, Effect.sync(hold.release)), step)
      })
      return source.scanStep?.(stepping) ?? stepping
    })
  )
}

/** The part of `range` that a page has covered. */
export const readOf = (range: Range, rest: Range | undefined, reverse: boolean): Range =>
  reverse ? { start: rest?.end ?? range.start, end: range.end } : { start: range.start, end: rest?.start ?? range.end }
