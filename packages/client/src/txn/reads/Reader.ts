/**
 * The one operation that reads transactional keys. A request passes these steps, and each exists once:
 *
 *   effectReads.ts, facade/promiseReads.ts   the Effect API and the promise API, which check arguments and copy bytes
 *   SnapshotReader.ts                        the write buffer (BufferedRead.ts), and the read set (RecordedReads.ts)
 *   StoreReader.ts, PendingRead.ts           the timestamp, and the choice between KvRead and the ordinary commands
 *   Lookup.ts, OrdinaryReads.ts              the commands. The ordinary ones resolve locks, and check the kept history
 *
 * No step copies bytes. So the bytes of a request and of its result must never be changed.
 */
import { concatBytes, PairPage } from "@reefkv/wire"
import type { Range } from "../../contract/keys.ts"
import type { Entry } from "../../contract/options.ts"
import type { ReadAhead } from "../../scan/ReadAhead.ts"
import type { BufferView } from "../buffer/WriteBuffer.ts"
import type { Hold } from "../history/Holds.ts"
import type { Absence } from "./ReadSet.ts"

export interface Reader {
  /**
   * Calls `done` once, unless the read is cancelled. Returns undefined if `done` has been called already, which is the
   * rule for a store in this process. Throws KvError if the client is closed, or the transaction has ended.
   */
  read(request: ReadRequest, done: Done): Cancel | undefined
}

/** An error other than KvError is a defect. */
export type Done = (outcome: ReadResult | Error) => void
export type Cancel = () => void

/** The reader of a snapshot or a transaction. Its other methods read nothing. */
export interface ViewReader extends Reader {
  /** Returns the timestamp if it is known, or if the scheduler is in this process and answers at once. */
  timestampNow(): bigint | undefined
  /** True if the transaction may have locked a key in the range. A locked value can be newer than the snapshot. */
  mayHaveLocked(range: Range): boolean
  /** Makes a serializable transaction commit only if `absence` still holds. Equal names are checked once. */
  relyOn(name: string, absence: Absence): void
}

export interface ReadRequest {
  readonly keys: ReadonlyArray<Uint8Array>
  readonly page?: PageRequest | undefined
  /**
   * Asks for the rows that index entries point to. A row's key is this prefix followed by the entry's value. The
   * entries are those of `page`. If there is no page, the first of `keys` is the only entry.
   */
  readonly rowPrefix?: Uint8Array | undefined
}

/**
 * What a page has instead of whole entries: only their keys, or only their number. `peek` returns keys without adding
 * them to the read set, and includes all expiry entries that the client has the right to read.
 */
export type PageForm = "keys" | "count" | "peek"

/** Up to `limit` entries from the start of a range, or from its end with `reverse`. `limit` is 1 or more. */
export interface PageRequest {
  readonly range: Range
  readonly limit: number
  readonly reverse: boolean
  readonly form?: PageForm | undefined
  /** The scan to which the page belongs (Cursor.ts). */
  readonly cursor?: ScanState | undefined
}

/** What a reader keeps from one page of a scan to the next. */
export interface ScanState {
  readonly start: Uint8Array
  /** How many entries the next page should have, judged by the sizes of the last ones. */
  size: number | undefined
  /** How many of the store's entries the transaction's deletes have hidden so far. */
  hidden: number
  /** True if the last page had few entries, so that the next regions should be read concurrently. */
  isSparse: boolean
  ahead: { readonly pages: ReadAhead<PairPage>; deadlineMs: number } | undefined
  /** The transaction's writes at the first page. Later pages do not show what is written during the scan. */
  writes: BufferView | undefined
  /** Protects the timestamp of a snapshot from garbage collection between two pages. */
  hold: Hold | undefined
}

/** A page can end before its limit, at the end of a region, at a locked key, or because of its size. */
export interface Page {
  readonly entries: PairPage
  /** The number of entries. A store that counts keys returns no entries. */
  readonly count: number
  /** The part of the range after this page, or undefined if the page has reached the end of the range. */
  readonly rest: Range | undefined
  /** True if the store ended the page because of its size in bytes. */
  readonly isFull?: boolean
}

export const noPage: Page = { entries: PairPage.empty, count: 0, rest: undefined }

export type Values = ReadonlyArray<Uint8Array | undefined>

export class ReadResult {
  /** The timestamp at which the store has read. It is 0 if the store was not needed. */
  readonly ts: bigint
  /** The values of the keys, followed by the values of the rows. */
  readonly values: Values
  readonly page: Page
  private views: ReadonlyArray<Entry> | undefined

  constructor(ts: bigint, values: Values, page: Page = noPage) {
    this.ts = ts
    this.values = values
    this.page = page
  }

  /** The entries of the page, as views. */
  get entries(): ReadonlyArray<Entry> {
    this.views ??= this.page.entries.views()
    return this.views
  }
}

/** `instanceof` would miss the result of a reader from another copy of the package. */
export const isResult = (outcome: ReadResult | Error): outcome is ReadResult => "entries" in outcome

export const nothingRead = new ReadResult(0n, [])

/** The number of values in a complete result. `found` must have the page and the values of the keys. */
export const valueCount = ({ keys, page, rowPrefix }: ReadRequest, found: ReadResult): number => {
  if (rowPrefix === undefined) return keys.length
  return keys.length + (page === undefined ? Number(found.values[0] !== undefined) : found.page.count)
}

/** The key whose value has the position `at` in the result. */
export const keyAt = ({ keys, page, rowPrefix }: ReadRequest, found: ReadResult, at: number): Uint8Array =>
  keys[at] ??
  concatBytes(rowPrefix!, page === undefined ? found.values[0]! : found.page.entries.value(at - keys.length))

/** The part of the requested range that a page has covered. */
export const coveredBy = ({ range, reverse }: PageRequest, { rest }: Page): Range =>
  reverse ? { start: rest?.end ?? range.start, end: range.end } : { start: range.start, end: rest?.start ?? range.end }
