/** Counts rows and bytes of the latest state, a few rows at a time, for estimates. Does not read the values, and checks nothing. */

import type { ColumnFamily, KeyRange, Measured, RangeEstimate, SizeSource, Skipped, TableState } from "@reefkv/engine"
import { compareBytes, deleted, isBytes, mergeScan, Overlay, RowCursor, successor } from "@reefkv/engine"
import type { Database } from "better-sqlite3"
import { afterFamily } from "../digest/DigestTable.ts"
import { positionOf } from "../digest/RangeDigest.ts"
import { prepareRows, type RowStatement } from "../file/connection.ts"
import { isCorruptPage } from "../file/corruption.ts"
import { digestSums, keyAfter, rowSizes, rowSums } from "../generated/statements.ts"
import { scanInPieces } from "./RowScans.ts"

type Sums = readonly [count: number, bytes: number | null, last: Uint8Array | null]
type DigestSums = readonly [keys: number, bytes: number, leastKeys: number]
type SizeRow = readonly [key: Uint8Array, bytes: number]

/** `skip` gives up if a memtable has more than this many keys for each skipped row of the file. */
const writtenPerRowMax = 2
/** `totals` takes the mean size of a memtable's rows from this many rows. */
const sampledRows = 32

export class RowCounter implements SizeSource {
  private readonly db: Database
  /** Statements by their SQL text. Each is prepared at its first use, because a new store has nothing to count. */
  private readonly statements = new Map<string, RowStatement<unknown>>()
  private readonly memtables: () => ReadonlyArray<TableState>

  /** `memtables` returns the memtables from newest to oldest. */
  constructor(db: Database, memtables: () => ReadonlyArray<TableState>) {
    this.db = db
    this.memtables = memtables
  }

  firstKey(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined {
    return this.measure(cf, key, undefined, 1).last
  }

  /**
   * Adds up the digests that start in the range, and the rows of the memtables, which all count as inserts. The caller
   * must check that the file's digests are complete.
   */
  totals(cf: ColumnFamily, start: Uint8Array, end: Uint8Array | undefined): RangeEstimate | undefined {
    const memtables = this.memtables().map((memtable) => memtable[cf])
    if (memtables.some(({ ranges }) => ranges.meets(start, end))) return undefined
    const stored = this.sumDigests(positionOf(cf, start), end === undefined ? afterFamily(cf) : positionOf(cf, end))
    if (stored === undefined) return undefined
    let [keys, bytes] = stored
    for (const memtable of memtables) {
      const cursor = memtable.cursor({ start, end, reverse: false })
      const sample = { entries: 0, keys: 0, bytes: 0 }
      for (; cursor.key !== undefined && sample.entries < sampledRows; cursor.next()) {
        sample.entries++
        if (cursor.value() === deleted) continue
        sample.keys++
        sample.bytes += cursor.key.length + cursor.value().length
      }
      if (sample.keys === 0) continue
      const written = memtable.sorted.countOf(start, end)
      keys += (sample.keys * written) / sample.entries
      bytes += (sample.bytes * written) / sample.entries
    }
    return { bytes, keys }
  }

  private sumDigests(from: Uint8Array, to: Uint8Array): DigestSums | undefined {
    try {
      const sums = this.prepared<DigestSums>(digestSums()).get(from, to)!
      return sums.every((sum) => sum >= 0) ? sums : undefined
    } catch (cause) {
      // An estimate can do without the digests. The next check of the rows reports their damage.
      if (isCorruptPage(cause)) return undefined
      throw cause
    }
  }

  /**
   * Implements `Skip`. The effect of each memtable on the count is estimated from its first key in the skipped range:
   * if that key is an insert, an update or a deletion, all its keys in the range are assumed to be of the same kind.
   */
  skip(cf: ColumnFamily, { end, start }: KeyRange, count: number): Skipped | undefined {
    const last = this.keyAfter(cf, start, count - 1)
    if (last === undefined || (end.length > 0 && compareBytes(last, end) >= 0)) return undefined
    const passed = { start, end: successor(last), reverse: false }
    let keys = count
    for (const { [cf]: memtable } of this.memtables()) {
      const written = memtable.sorted.countOf(start, passed.end)
      if (memtable.ranges.count > 0 || written > writtenPerRowMax * count) return undefined
      const first = memtable.cursor(passed)
      if (first.key === undefined) continue
      const inFile = this.keyAfter(cf, first.key, 0)
      if (inFile !== undefined && compareBytes(inFile, first.key) === 0) keys -= written
      if (first.value() !== deleted) keys += written
    }
    return { last, keys: Math.max(0, keys) }
  }

  /**
   * Returns the key that lies `rows` rows after `start`. Returns undefined if there is no such key, or if its type or
   * order shows that it is corrupt.
   */
  private keyAfter(cf: ColumnFamily, start: Uint8Array, rows: number): Uint8Array | undefined {
    const key = this.prepared<readonly [key: unknown]>(keyAfter(cf)).get(start, rows)?.[0]
    return isBytes(key) && compareBytes(key, start) >= 0 ? key : undefined
  }

  private prepared<R>(text: string): RowStatement<R> {
    if (!this.statements.has(text)) this.statements.set(text, prepareRows(this.db, text))
    return this.statements.get(text) as RowStatement<R>
  }

  measure(cf: ColumnFamily, start: Uint8Array, end: Uint8Array | undefined, limit: number): Measured {
    const hasEnd = end !== undefined
    const ends = hasEnd ? [end] : []
    const families = this.memtables().map((memtable) => memtable[cf])
    const overlay = Overlay.of(families, start, end, false)
    if (overlay === undefined) {
      const [count, bytes, last] = this.prepared<Sums>(rowSums(cf, hasEnd)).get(start, ...ends, limit)!
      return measured(count, bytes ?? 0, last ?? undefined, limit)
    }
    let count = 0
    let bytes = 0
    let last: Uint8Array | undefined
    const add = (key: Uint8Array, size: number): boolean => {
      last = key
      bytes += size
      return ++count < limit
    }
    const sizes = this.prepared<SizeRow>(rowSizes(cf, hasEnd))
    const row = new RowCursor()
    let rowBytes = 0
    mergeScan(
      overlay,
      { start, end: end ?? noEnd, limit },
      (rest, visit) =>
        scanInPieces(rest, (piece) => {
          const rows = sizes.all(piece.start, ...ends, piece.limit)
          for (let i = 0; i < rows.length; i++) {
            row.setKey(rows[i]![0])
            row.hasReadAhead = i + 1 < piece.limit
            rowBytes = rows[i]![1]
            if (!visit(row)) return undefined
          }
          return rows.length < piece.limit ? undefined : row.key()
        }),
      () => add(row.key(), rowBytes),
      (key) => add(key, key.length + overlay.value().length)
    )
    return measured(count, bytes, last, limit)
  }
}

const measured = (keys: number, bytes: number, last: Uint8Array | undefined, limit: number): Measured => ({
  keys,
  bytes,
  last,
  complete: keys < limit,
  cost: keys
})

const noEnd = new Uint8Array(0)
