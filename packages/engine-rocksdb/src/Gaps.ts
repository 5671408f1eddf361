/**
 * Caches key ranges (gaps) in which RocksDB's latest state has no row. RocksDB keeps a tombstone for each deleted row
 * until a compaction drops it, and a seek skips these tombstones one by one. Every scan of a table whose first rows
 * were deleted would pay that cost. The range that a slow seek has skipped is therefore cached, and the next scan
 * starts after it. Timing only decides which gaps are cached; results never depend on it.
 *
 * Invariant: any row that lies in a gap is also in a memtable, which readers consult first. `onCommitted` shortens the
 * gaps before a memtable is dropped.
 */

import type { MemTable } from "@reefkv/engine"
import {
  allFamilies,
  type ColumnFamily,
  compareBytes,
  type KeyRange,
  restOfScan,
  type ScanOptions,
  successor
} from "@reefkv/engine"

/** The maximum number of gaps per family. The least recently used gap is forgotten. */
const gapsMax = 16

/** True if `key` is below `end`. An empty `end` is +∞. */
const isBelow = (key: Uint8Array, end: Uint8Array): boolean => end.length === 0 || compareBytes(key, end) < 0

const beginsIn = ({ end, reverse, start }: ScanOptions, gap: KeyRange): boolean =>
  reverse === true
    ? isBelow(gap.start, end) && (gap.end.length === 0 || !isBelow(gap.end, end))
    : compareBytes(gap.start, start) <= 0 && isBelow(start, gap.end)

export class Gaps {
  private readonly slowSeekMs: number
  /** The gaps of each family, most recently used first. */
  private readonly families = new Map<ColumnFamily, Array<KeyRange>>(allFamilies.map((cf) => [cf, []]))

  constructor(slowSeekMs: number) {
    this.slowSeekMs = slowSeekMs
  }

  /**
   * Returns the scan's options, narrowed to skip the gap in which the scan begins, if any. Returns undefined if nothing
   * is left to scan.
   */
  narrow(cf: ColumnFamily, options: ScanOptions): ScanOptions | undefined {
    const gaps = this.families.get(cf)!
    const at = gaps.findIndex((gap) => beginsIn(options, gap))
    if (at < 0) return options
    const gap = gaps.splice(at, 1)[0]!
    gaps.unshift(gap)
    return restOfScan(options, options.reverse === true ? gap.start : gap.end)
  }

  isSlow(seekMs: number): boolean {
    return seekMs >= this.slowSeekMs
  }

  /**
   * Caches the gap between the start of a scan and `first`, the first key that RocksDB returned for it. `first` is
   * undefined if the scan found no key.
   */
  add(cf: ColumnFamily, { end, reverse, start }: ScanOptions, first: Uint8Array | undefined): void {
    const from = first !== undefined && reverse === true ? successor(first) : start
    const to = first !== undefined && reverse !== true ? first : end
    // Ignore an empty gap. That includes a gap before the empty key, which as an end would wrongly mean +∞.
    if ((to === first && to.length === 0) || !isBelow(from, to)) return
    const gaps = this.families.get(cf)!
    if (gaps.unshift({ start: new Uint8Array(from), end: new Uint8Array(to) }) > gapsMax) gaps.pop()
  }

  /** Ends each gap at the first key that the memtable has put into it. */
  onCommitted(memtable: MemTable): void {
    for (const [cf, gaps] of this.families) {
      if (gaps.length === 0) continue
      const shortened = gaps.flatMap(({ end, start }) => {
        const cursor = memtable.families[cf].cursor({ start, end: end.length === 0 ? undefined : end, reverse: false })
        while (cursor.key !== undefined && cursor.isDeleted) cursor.next()
        if (cursor.key === undefined) return { start, end }
        return compareBytes(start, cursor.key) < 0 ? { start, end: new Uint8Array(cursor.key) } : []
      })
      this.families.set(cf, shortened)
    }
  }
}
