/** Values and pages of entries. A store in this process gives them within the call, without a fiber or a copy. */
import type { Entry, KvSnapshot } from "@reefkv/client/facade"
import { directReadsOf, type KvDirectReads } from "@reefkv/client/internal"
import { join, keyBytesMax, type Range, restOf } from "@reefkv/format"
import { PairPage } from "@reefkv/wire/internal"

export interface DirectReader extends KvSnapshot {
  /** Replaces those of the snapshot that this reader guards. */
  readonly direct?: KvDirectReads | undefined
}

/** More keys take the ordinary way, which lets other work run. */
export const smallReadMax = 128

export const directOf = (reader: DirectReader): KvDirectReads | undefined => reader.direct ?? directReadsOf(reader)

/** The same keys, with bounds that a store accepts. A search can have a longer value than any key, and then finds nothing. */
export const storable = (range: Range): Range => {
  const cut = (bound: Uint8Array) =>
    bound.length <= keyBytesMax + 1 ? bound : join(bound.subarray(0, keyBytesMax), Uint8Array.of(0))
  const { end, start } = range
  return Math.max(start.length, end.length) <= keyBytesMax + 1 ? range : { start: cut(start), end: cut(end) }
}

type Entries = ReadonlyArray<Entry>
type Page = Pick<NonNullable<ReturnType<KvDirectReads["lookUpNow"]>>, "page" | "rest">
type Values = ReadonlyArray<Uint8Array | undefined>

/** As `reader.get`. As the first read of a snapshot it saves the request for a timestamp. */
export const firstValue = async (reader: DirectReader, key: Uint8Array): Promise<Uint8Array | undefined> => {
  const asking = directOf(reader)?.lookUpLater({ keys: [key] })
  const found = asking && (await asking)
  return found?.values.length === 1 ? found.values[0] : reader.get(key)
}

/** The values must not be changed. */
export const valuesOf = (reader: DirectReader, keys: ReadonlyArray<Uint8Array>): Values | Promise<Values> => {
  if (keys.length === 0) return []
  const values = keys.length <= smallReadMax ? directOf(reader)?.lookUpNow({ keys })?.values : undefined
  return values?.length === keys.length ? values : reader.getMany(keys)
}

/** The first entries of the range. They must not be changed. `limit` is at most `smallReadMax`. */
export const firstEntries = (
  reader: DirectReader,
  asked: Range,
  limit: number,
  reverse: boolean
): Entries | Promise<Entries> => {
  const range = storable(asked)
  const scan = (rest: Range, left: number) => reader.scan({ ...rest, reverse, limit: left }).toArray()
  const page = directOf(reader)?.lookUpNow({ keys: [], page: { range, limit, reverse } })
  if (page === undefined) return scan(range, limit)
  const { entries, rest } = page
  if (rest === undefined || entries.length === limit) return entries
  return scan(rest, limit - entries.length).then((others) => [...entries, ...others])
}

/** Entries of a page, and its bytes as far as the page before shows them. */
const pageEntriesMax = 512
const pageBytesMax = 2 ** 20

/** As `reader.scan(…).pages()`, with entries that must not be changed. */
export const entryPages = async function* (
  reader: DirectReader,
  all: Range,
  limit: number,
  reverse: boolean
): AsyncGenerator<Entries> {
  for await (const page of storedPages(reader, all, limit, reverse)) yield page.views()
}

/** The same pages, to be read by offsets without an object per entry. No page is empty. */
export const storedPages = async function* (
  reader: DirectReader,
  all: Range,
  limit: number,
  reverse: boolean
): AsyncGenerator<PairPage> {
  const [direct, whole] = [directOf(reader), storable(all)]
  if (direct?.mayScanNow(whole) !== true) return yield* scannedPages(reader, whole, limit, reverse)
  let hold: { release(): void } | undefined
  try {
    let range: Range | undefined = whole
    let isSparse = false
    for (let left = limit, size = pageEntriesMax; range !== undefined && left > 0; ) {
      const asked = Math.min(left, size)
      // A scan reads several sparse regions at once, and lets other work run between them.
      const now: Page | undefined = isSparse
        ? undefined
        : direct.lookUpNow({ keys: [], page: { range, limit: asked, reverse } })
      if (now === undefined) hold ??= reader.hold?.()
      const { page, rest }: Page = now ?? (await scannedPage(reader, range, asked, reverse))
      range = rest
      left -= page.length
      isSparse = page.length < asked / 4
      size = Math.min(pageEntriesMax, Math.ceil((pageBytesMax * (page.length + 1)) / (page.valueBytes + 1)))
      if (range !== undefined && left > 0) hold ??= reader.hold?.()
      if (page.length > 0) yield page
    }
  } finally {
    hold?.release()
  }
}

const scannedPages = (reader: DirectReader, range: Range, limit: number, reverse: boolean): AsyncIterable<PairPage> =>
  directOf(reader)?.pages(range, limit, reverse) ?? copiedPages(reader.scan({ ...range, reverse, limit }).pages())

/** For a reader that has replaced `scan`. */
const copiedPages = async function* (pages: AsyncIterable<Entries>): AsyncGenerator<PairPage> {
  for await (const entries of pages) if (entries.length > 0) yield PairPage.of(entries)
}

/** The first page of a scan. */
const scannedPage = async (reader: DirectReader, range: Range, limit: number, reverse: boolean): Promise<Page> => {
  for await (const page of scannedPages(reader, range, limit, reverse))
    return { page, rest: restOf(range, page.copyOfKey(page.length - 1)!, reverse) }
  return { page: PairPage.empty, rest: undefined }
}
