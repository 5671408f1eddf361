/**
 * An MvccReader that is optimized for reading many keys in order. It lets the engine seek several keys with one call. A
 * seek still costs as much as several rows of a scan, so ascending keys that lie close together are instead served from
 * scanned pages of the `write` column family. If a page contained few of the keys, the reader goes back to seeks. Each
 * such page doubles the number of seeks before it tries another page.
 */
import type { ReadView, VersionRow } from "@reefkv/engine"
import { compareBytes, EMPTY, TIMESTAMP_MAX, timestampOf } from "@reefkv/wire"
import { isVersionOf, type MvccKey } from "./MvccKey.ts"
import { MvccReader, type Version } from "./MvccReader.ts"
import { afterVersions } from "./versionRows.ts"
import { decodeWrite, isChange } from "./WriteRecord.ts"

/**
 * Pages are used only for at least this many keys. With fewer keys, one useless page would be a large share of the
 * work.
 */
const keysMin = 64
const pageRowsMin = 16
const pageRowsMax = 512
/** A page cost more than seeks if it has this many rows, or more, for each key that it served. */
const rowsPerKeyMax = 8
/** The maximum number of keys in one batch of seeks. */
const seeksMax = 128

/** Creates a reader that is optimized for reading `keys` in their order. */
export const readerOfKeys = (view: ReadView, keys: ReadonlyArray<MvccKey>): MvccReader => new PagedReader(view, keys)

class PagedReader extends MvccReader {
  private readonly keys: ReadonlyArray<MvccKey>
  /** The results of the last batch of seeks: the newest row of each key in `keys`, starting at the index `soughtAt`. */
  private sought: ReadonlyArray<VersionRow | undefined> = []
  private soughtAt = 0
  /** The index in `keys` of the key that was looked up last. */
  private place = 0
  private end: Uint8Array | undefined
  private page: Array<readonly [versioned: Uint8Array, record: Uint8Array]> = []
  /** True if the page contains all rows from `from` to `end`. */
  private isLast = false
  /** The last key that was looked up in the page. `at` is the index of the first row at or after that key. */
  private from: Uint8Array = EMPTY
  private at = 0
  private answered = 0
  private pageRows = pageRowsMin
  /**
   * The number of keys to seek before the next page is tried. After the next useless page, it is set to `seeksNext`.
   */
  private seeksLeft: number
  private seeksNext = pageRowsMin

  constructor(view: ReadView, keys: ReadonlyArray<MvccKey>) {
    super(view)
    this.keys = keys
    this.seeksLeft = keys.length < keysMin ? Number.POSITIVE_INFINITY : 0
  }

  override newest(key: MvccKey, ts = TIMESTAMP_MAX): Version | undefined {
    const { keys, view } = this
    const place = keys.indexOf(key, this.place)
    if (place < 0 || view.firstVersions === undefined) return super.newest(key, ts)
    this.place = place
    if (place >= this.soughtAt + this.sought.length) {
      const count = Math.min(seeksMax, Math.max(pageRowsMin, this.seeksLeft + 1))
      const stored: Array<Uint8Array> = []
      for (let at = place; at < keys.length && stored.length < count; at++) stored.push(keys[at]!.stored)
      this.sought = view.firstVersions(stored)
      this.soughtAt = place
    }
    const row = this.sought[place - this.soughtAt]
    if (row === undefined) return undefined
    const commitTs = timestampOf(row.key)
    return commitTs > ts ? super.newest(key, ts) : { commitTs, write: decodeWrite(row.value) }
  }

  override newestChange(key: MvccKey, ts = TIMESTAMP_MAX): Version | undefined {
    if (!this.moveTo(key.stored)) return super.newestChange(key, ts)
    for (let at = this.at; ; at++) {
      const row = this.page[at]
      if (row === undefined && !this.isLast) return super.newestChange(key, ts)
      if (row === undefined || !isVersionOf(key.stored, row[0])) return undefined
      const commitTs = timestampOf(row[0])
      const write = commitTs > ts ? undefined : decodeWrite(row[1])
      if (write !== undefined && isChange(write)) return { commitTs, write }
    }
  }

  /**
   * Positions the page at the key, and reads a new page if that is due. Returns false if the key needs a seek instead.
   */
  private moveTo(stored: Uint8Array): boolean {
    if (this.seeksLeft === Number.POSITIVE_INFINITY || compareBytes(stored, this.from) < 0) return false
    const { page } = this
    while (this.at < page.length && compareBytes(page[this.at]![0], stored) < 0) this.at++
    this.from = stored
    if (this.at === page.length && !this.isLast) {
      if (page.length > 0) this.dropPage()
      if (this.seeksLeft-- > 0) return false
      this.readPage(stored)
    }
    this.answered++
    return true
  }

  private dropPage(): void {
    const hasPaid = this.answered * rowsPerKeyMax > this.page.length
    this.pageRows = hasPaid ? Math.min(this.pageRows * 2, pageRowsMax) : pageRowsMin
    this.seeksLeft = hasPaid ? 0 : this.seeksNext
    this.seeksNext = hasPaid ? pageRowsMin : this.seeksNext * 2
    this.page = []
    this.at = 0
    this.answered = 0
  }

  private readPage(start: Uint8Array): void {
    this.end ??= afterVersions(
      this.keys.reduce<Uint8Array>((max, { stored }) => (compareBytes(stored, max) > 0 ? stored : max), EMPTY)
    )
    this.view.scan("write", { start, end: this.end, limit: this.pageRows }, (versioned, record) => {
      this.page.push([versioned, record])
      return true
    })
    this.isLast = this.page.length < this.pageRows
  }
}
