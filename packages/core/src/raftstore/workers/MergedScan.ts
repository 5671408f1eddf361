/**
 * Merges the data column families of a range into one ascending sequence of keys with their sizes, for split checks.
 * Holds at most one slice of keys per family in memory.
 *
 * With `skip`, a large family is only sampled. The entries between two samples are reported as one item under the last
 * of their keys. Unless the engine knows their size, each is assumed to have the mean size of the previous sample.
 */

import type { ColumnFamily, KeyRange, ReadView, Skip } from "@reefkv/engine"
import { compareBytes, nextKey } from "@reefkv/wire"
import { commonFamilies } from "../contract/DataFamily.ts"
import { shortScanEntries } from "./scanPause.ts"

const sampleEntries = 64
/**
 * The maximum number and size of the entries skipped after a sample. The byte limit bounds the error of a split key's
 * position.
 */
const skippedKeysMax = 15 * sampleEntries
const skippedBytesMax = 1024 * 1024

interface Entry {
  readonly key: Uint8Array
  readonly bytes: number
  readonly keys: number
}

interface FamilyCursor {
  readonly cf: ColumnFamily
  /** Start of the next read; undefined after the last entry. */
  from: Uint8Array | undefined
  entries: Array<Entry>
  at: number
  /** Entries that were read so far. */
  read: number
}

export class MergedScan {
  private readonly view: ReadView
  private readonly end: Uint8Array
  private readonly sliceEntries: number
  private readonly skip: Skip | undefined
  private readonly cursors: ReadonlyArray<FamilyCursor>
  /** True if entries of unknown size were skipped, so that the sizes are estimates. */
  hasGuessed = false

  constructor(view: ReadView, range: KeyRange, sliceEntries: number, skip?: Skip, dataFamilies = commonFamilies) {
    this.view = view
    this.end = range.end
    this.sliceEntries = sliceEntries
    this.skip = skip
    this.cursors = dataFamilies.map((cf) => ({ cf, from: range.start, entries: [], at: 0, read: 0 }))
  }

  /** Visits about one slice of entries. Returns false when the range is exhausted. Throws EngineError. */
  slice(visit: (key: Uint8Array, bytes: number, keys: number) => void): boolean {
    for (const cursor of this.cursors) if (cursor.at === cursor.entries.length) this.refill(cursor)
    for (;;) {
      let least: FamilyCursor | undefined
      for (const cursor of this.cursors) {
        // This family's next key is unknown until its cursor is refilled, so the least key is unknown too.
        if (cursor.at === cursor.entries.length) {
          if (cursor.from !== undefined) return true
          continue
        }
        if (least === undefined || compareBytes(cursor.entries[cursor.at]!.key, least.entries[least.at]!.key) < 0)
          least = cursor
      }
      if (least === undefined) return false
      const { bytes, key, keys } = least.entries[least.at++]!
      visit(key, bytes, keys)
    }
  }

  private refill(cursor: FamilyCursor): void {
    cursor.entries = []
    cursor.at = 0
    if (this.skip === undefined || cursor.read < shortScanEntries) {
      this.read(cursor, this.sliceEntries)
      return
    }
    while (cursor.entries.length < this.sliceEntries) {
      const meanBytes = this.read(cursor, sampleEntries) / sampleEntries
      if (cursor.from === undefined) return
      const count = Math.min(skippedKeysMax, Math.ceil(skippedBytesMax / meanBytes))
      const skipped = this.skip(cursor.cf, { start: cursor.from, end: this.end }, count)
      // Entries that are much larger than the sample are read, so that a split key can fall among them.
      if (skipped === undefined || (skipped.bytes ?? 0) > 4 * skippedBytesMax) continue
      const { bytes = Math.round(skipped.keys * meanBytes), keys, last } = skipped
      cursor.entries.push({ key: last, bytes, keys })
      cursor.from = nextKey(last)
      this.hasGuessed ||= skipped.bytes === undefined
    }
  }

  /** Adds up to `limit` entries to the cursor, and returns their bytes. */
  private read(cursor: FamilyCursor, limit: number): number {
    const { cf, entries, from } = cursor
    if (from === undefined) return 0
    const before = entries.length
    let sum = 0
    this.view.scan(cf, { start: from, end: this.end, limit }, (key, value) => {
      const bytes = key.length + value.length
      entries.push({ key, bytes, keys: 1 })
      sum += bytes
    })
    const count = entries.length - before
    cursor.read += count
    cursor.from = count < limit ? undefined : nextKey(entries.at(-1)!.key)
    return sum
  }
}
