/** The position of a scan or a count. */
import { nonEmpty } from "../../contract/arguments.ts"
import type { Range } from "../../contract/keys.ts"
import type { Page, PageForm, PageRequest, ReadRequest, ScanState } from "./Reader.ts"

/** The most entries that one request asks for. */
export const pageEntriesMax = 512

/** The number of entries to request for a page. */
export const sizeOf = ({ cursor, limit }: PageRequest): number => Math.min(limit, cursor?.size ?? pageEntriesMax)

export class Cursor implements ScanState {
  readonly start: Uint8Array
  /** The number of entries so far. */
  count = 0
  /** The part of the range after those entries, or undefined if it has no more. */
  rest: Range | undefined
  private readonly limit: number
  private readonly reverse: boolean
  private readonly form: PageForm | undefined

  size: ScanState["size"]
  hidden = 0
  isSparse = false
  ahead: ScanState["ahead"]
  writes: ScanState["writes"]
  hold: ScanState["hold"]

  constructor(range: Range, limit: number, reverse: boolean, form?: PageForm) {
    this.start = range.start
    this.rest = nonEmpty(range.start, range.end)
    this.limit = limit
    this.reverse = reverse
    this.form = form
  }

  /** The request for the next page, or undefined after the last one. */
  get request(): ReadRequest | undefined {
    const { form, rest: range, reverse } = this
    const limit = this.limit - this.count
    return range && limit > 0 ? { keys: [], page: { range, limit, reverse, form, cursor: this } } : undefined
  }

  advance({ count, rest }: Page): void {
    this.count += count
    this.rest = rest
    if (rest === undefined || this.count >= this.limit) this.release()
  }

  /** Must be called if the scan ends before its last page. May be called twice. */
  release(): void {
    this.writes?.release()
    this.hold?.release()
    this.writes = undefined
    this.hold = undefined
  }
}
